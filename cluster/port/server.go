package port

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
)

// Limit is the maximum size of a request or response, in bytes. It fits a command with the largest profile
// that the API or a backup allows, 1 MiB.
const Limit = 3 << 19

// Members is the local view of the cluster's membership.
type Members interface {
	// Address returns a member's address.
	Address(id string) (address string, known bool)
	// Admit returns an error if the client is not a member: a RemovedError if it was removed.
	Admit(id string) error
	// Leading reports whether this member is the leader. Only the leader's view is certain to be current.
	Leading() bool
}

// Answer handles a call. peer is the caller's member ID.
type Answer func(ctx context.Context, peer string, request []byte) (any, error)

// Calls is the client and server for calls between members.
type Calls struct {
	port    *Port
	self    model.Member
	members Members
	log     *slog.Logger
	server  *http.Server
	client  *http.Client
	dialing dials
	traces  *trace.Recorder // nil disables tracing

	// mu guards the fields below.
	mu         sync.RWMutex
	answers    map[string]Answer
	streams    map[string]Stream
	open       map[string]bool   // paths that joiners may call too
	addresses  map[string]string // addresses from Introduce, by ID
	turnedAway func()
}

type peerKey struct{}

// idleConns is the number of idle connections kept per member. It is large because each forwarded write uses
// a connection, a whole batch of writes releases its connections at once, and each new connection costs a
// handshake.
const idleConns = 1024

// NewCalls returns the Calls of the member self. Calls made on behalf of clients are recorded in traces.
func NewCalls(p *Port, self model.Member, members Members, traces *trace.Recorder, log *slog.Logger) *Calls {
	p.leading = members.Leading
	c := &Calls{port: p, self: self, members: members, traces: traces, log: log, answers: map[string]Answer{}, streams: map[string]Stream{},
		open: map[string]bool{}, addresses: map[string]string{}, turnedAway: func() {}}
	c.server = &http.Server{
		Handler: c, ReadHeaderTimeout: pki.HandshakeLimit, IdleTimeout: 2 * time.Minute,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnContext: func(ctx context.Context, l net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, l.(*Conn).Member)
		},
	}
	c.client = &http.Client{Transport: &http.Transport{
		DialContext: c.dial, MaxIdleConnsPerHost: idleConns, IdleConnTimeout: 90 * time.Second, DisableCompression: true}}
	return c
}

// Handle registers the handler for a path. It must be idempotent. Register it during startup, before other
// members learn of this one.
func (c *Calls) Handle(path string, answer Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[path] = answer
}

// HandleNewcomers is like Handle, for a path that joiners may call too.
func (c *Calls) HandleNewcomers(path string, answer Answer) {
	c.Handle(path, answer)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[path] = true
}

// WhenTurnedAway sets the function to call when a leader refuses this member as a non-member.
func (c *Calls) WhenTurnedAway(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turnedAway = f
}

// Answerer returns the handler for a path, or a NotFound problem.
func (c *Calls) Answerer(path string) (Answer, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	a, ok := c.answers[path]
	if !ok {
		return nil, model.Problemf(model.NotFound, "member %s does not serve %s: it runs another version, or is starting", c.self.Name, path)
	}
	return a, nil
}

// Serve handles calls until the port is closed.
func (c *Calls) Serve() {
	c.server.Serve(c.port.calls) // always returns an error, here because the lane was closed
}

// Close aborts the calls being served, and closes idle outgoing connections.
func (c *Calls) Close() {
	c.server.Close()
	c.client.CloseIdleConnections()
}

// ServeHTTP answers one call or fetch.
func (c *Calls) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	peer, request, err := c.readRequest(r)
	if err != nil {
		reply(w, nil, err)
		return
	}
	if s := c.streamer(r.URL.Path); s != nil {
		if err := c.streamTo(w, r, s, request); err != nil {
			reply(w, nil, err)
		}
		return
	}
	a, err := c.Answerer(r.URL.Path)
	if err != nil {
		reply(w, nil, err)
		return
	}
	ctx, answered := c.traced(r, peer)
	answer, err := a(withTag(ctx, r), peer, request)
	answered(err)
	reply(w, answer, err)
}

// traced returns a call's context, and a function that logs and traces its result if the call was made for a
// client.
func (c *Calls) traced(r *http.Request, peer string) (ctx context.Context, answered func(error)) {
	header := r.Header.Get(trace.Header)
	if header == "" {
		return r.Context(), func(error) {}
	}
	at, began := c.traces.Begin(header), time.Now()
	return trace.With(r.Context(), at), func(err error) {
		if at.Recorded() {
			span := trace.Span{Place: at, Kind: trace.Server, Name: r.URL.Path, Start: began}
			span.Done(err)
		}
		if !c.log.Enabled(r.Context(), slog.LevelDebug) {
			return
		}
		attrs := []any{"id", at.Span(), "trace", at.Trace(), "from", peer, "path", r.URL.Path, "took", time.Since(began)}
		if err != nil {
			attrs = append(attrs, "error", err)
		}
		c.log.Debug("handled a call from a member", attrs...)
	}
}

func (c *Calls) isOpen(path string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.open[path]
}

func (c *Calls) streamer(path string) Stream {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.streams[path]
}

func reply(w http.ResponseWriter, answer any, err error) {
	status := http.StatusOK
	if err != nil {
		status, answer = http.StatusInternalServerError, failureOf(err)
	}
	raw, err := json.Marshal(answer)
	if err != nil {
		status, raw = http.StatusInternalServerError, []byte(`{"messages":["the response cannot be encoded as JSON"]}`)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(raw)))
	w.WriteHeader(status)
	w.Write(raw)
}

// readRequest authorizes a call, and returns the caller's ID and the body.
func (c *Calls) readRequest(r *http.Request) (peer string, body []byte, err error) {
	peer, _ = r.Context().Value(peerKey{}).(string)
	if err := c.authorize(peer, r); err != nil {
		return peer, nil, err
	}
	if r.ContentLength < 0 || r.ContentLength > Limit {
		return peer, nil, model.Problemf(model.TooLarge, "call %s: the body is too large (%d bytes); the limit is %d", r.URL.Path, r.ContentLength, Limit)
	}
	body = make([]byte, r.ContentLength)
	if _, err := io.ReadFull(r.Body, body); err != nil {
		return peer, nil, model.Problemf(model.Malformed, "read the call %s: %w", r.URL.Path, err)
	}
	return peer, body, nil
}

// authorize refuses removed members. Other non-members may call only the paths open to joiners.
func (c *Calls) authorize(peer string, r *http.Request) error {
	err := c.members.Admit(peer)
	var removed *RemovedError
	switch {
	case errors.As(err, &removed):
		c.port.refusals.note(err, r.RemoteAddr)
		err = model.Problemf(model.Forbidden, "%w", err)
	case err == nil || c.isOpen(r.URL.Path):
		return nil
	default:
		err = model.Problemf(model.Forbidden, "call %s: %w", r.URL.Path, err)
	}
	return &notMemberError{cause: err, byLeader: c.members.Leading()}
}
