package api

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

const (
	typeSocket   = "websocket"      // type of the events that reply to a client
	sendTimeout  = 30 * time.Second // time for a client to read a message or answer a ping
	filtersLimit = 1000             // maximum number of filters per client
)

// eventSocket serves Digital Rebar's websocket protocol. Clients register for events with messages, and each
// message gets an event of type websocket in reply.
func (a *API) eventSocket(_ http.Header, r *http.Request) (int, any, error) {
	if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		return 0, nil, &rest.Refusal{Status: http.StatusUpgradeRequired, Header: map[string]string{"Upgrade": "websocket"},
			Message: "this is a websocket endpoint: connect with a websocket client, or read /api/v3/events"}
	}
	if err := checkHandshake(r.Header); err != nil {
		return 0, nil, err
	}
	c := &socket{api: a}
	f, err := a.follow(r.Context(), access.LoginOf(r).Role, nil, c.wants)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusSwitchingProtocols, rest.Takeover(func(ctx context.Context, w http.ResponseWriter, r *http.Request, allowed func() error) {
		conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}) // the route has checked the origin
		if err != nil {
			return // Accept has written the response
		}
		c.conn = conn
		c.serve(ctx, f, allowed)
	}), nil
}

// checkHandshake validates the websocket handshake before the library does, because the library would answer with a
// plain-text error.
func checkHandshake(h http.Header) error {
	refuse := func(what string) error {
		return &rest.Refusal{Status: http.StatusBadRequest, Header: map[string]string{"Sec-Websocket-Version": "13"}, Message: what}
	}
	if v := h.Get("Sec-Websocket-Version"); v != "13" {
		return refuse(fmt.Sprintf("Sec-WebSocket-Version %q: expected 13", v))
	}
	keys := h.Values("Sec-Websocket-Key")
	if len(keys) != 1 {
		return refuse(fmt.Sprintf("Sec-WebSocket-Key: expected one, not %d", len(keys)))
	}
	if key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(keys[0])); err != nil || len(key) != 16 {
		return refuse("Sec-WebSocket-Key: expected 16 bytes as base64")
	}
	for word := range strings.SplitSeq(strings.Join(h.Values("Connection"), ","), ",") {
		if strings.EqualFold(strings.TrimSpace(word), "upgrade") {
			return nil
		}
	}
	return refuse("Connection: expected Upgrade")
}

// socket is the websocket of one client.
type socket struct {
	api  *API
	conn *websocket.Conn

	mu         sync.Mutex // guards the fields below
	registered map[string]eventFilter
}

func (c *socket) wants() (all []eventFilter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.registered {
		all = append(all, f)
	}
	return all
}

// closeReason is the close code and reason sent to a client.
type closeReason struct {
	code   websocket.StatusCode
	reason string // 123 bytes at most
}

func (e *closeReason) Error() string { return e.reason }

// serve runs until the client disconnects, its login ends, or ctx is done because the member stops. The
// connection does not use ctx, which would close it without a close frame.
func (c *socket) serve(ctx context.Context, f *follower, allowed func() error) {
	ctx, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	go func() { leave(c.listen()) }()
	err := c.send(ctx, f, allowed)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	end := &closeReason{websocket.StatusServiceRestart, "this member is stopping or restarting: connect again"}
	errors.As(err, &end)
	c.conn.Close(end.code, end.reason) // the client may have left
}

// listen handles the client's messages until the connection is closed.
func (c *socket) listen() error {
	for {
		_, message, err := c.conn.Read(context.Background())
		if err == nil {
			err = c.handleMessage(string(message))
		}
		if err != nil {
			return err
		}
	}
}

func (c *socket) handleMessage(message string) error {
	word, input, _ := strings.Cut(strings.TrimSpace(message), " ")
	switch word {
	case "register":
		f, err := c.api.parseFilter(input)
		if err != nil || !c.register(input, f) {
			return &closeReason{websocket.StatusPolicyViolation, "register: expected TYPE.ACTION.KEY or TYPE.ACTION.KEY.FIELD=VALUE, and at most 1000 filters"}
		}
	case "deregister":
		c.deregister(input)
	default:
		return &closeReason{websocket.StatusPolicyViolation, "expected register or deregister, and TYPE.ACTION.KEY"}
	}
	return c.write(model.Event{Time: model.Stamp(time.Now()), Type: typeSocket, Action: word, Key: input})
}

func (c *socket) register(input string, f eventFilter) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.registered == nil {
		c.registered = map[string]eventFilter{}
	}
	f.since = c.api.Store.Applied()
	c.registered[input] = f
	return len(c.registered) <= filtersLimit
}

func (c *socket) deregister(input string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.registered, input)
}

// send writes events, and periodic pings to detect dead clients.
func (c *socket) send(ctx context.Context, f *follower, allowed func() error) error {
	for {
		e, err := f.next(ctx)
		if err != nil {
			return err
		}
		if allowed() != nil {
			return &closeReason{websocket.StatusPolicyViolation, "the login has ended: log in again"}
		}
		if e.Type == "" {
			err = c.ping()
		} else {
			err = c.write(e)
		}
		if err != nil {
			return err
		}
	}
}

func (c *socket) ping() error {
	ctx, cancel := context.WithTimeout(context.Background(), sendTimeout)
	defer cancel()
	return c.conn.Ping(ctx)
}

func (c *socket) write(e model.Event) error {
	raw, err := json.Marshal(e)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), sendTimeout)
	defer cancel()
	return c.conn.Write(ctx, websocket.MessageText, raw)
}
