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

// Limit bounds a question and an answer, in bytes. A command fits that brings the largest profile
// which the API or a backup may have, of 1 MiB.
const Limit = 3 << 19

// Members are the cluster's, as far as this one knows.
type Members interface {
	// Address is where the others reach a member.
	Address(id string) (address string, known bool)
	// Admit is why a client is no member, or nil; a RemovedError if it never will be again.
	Admit(id string) error
	// Leading reports whether this member leads: who does not is not certain who belongs here.
	Leading() bool
}

// Answer replies to a call; peer is the id of the member that asks.
type Answer func(ctx context.Context, peer string, question []byte) (any, error)

// Calls are both sides of the member-to-member calls.
type Calls struct {
	port    *Port
	self    model.Member
	members Members
	log     *slog.Logger
	server  *http.Server
	client  *http.Client
	dialing dials
	traces  *trace.Recorder // nil: nothing is recorded

	// mu is held to read or change what follows.
	mu         sync.RWMutex
	answers    map[string]Answer
	streams    map[string]Stream
	open       map[string]bool   // paths for those who are no members yet, too
	book       map[string]string // addresses by id, beside those of the members
	turnedAway func()
}

type peerKey struct{}

// idleConns is how many connections to one member are kept between calls. Each forwarded write takes
// one, and a whole batch of them returns at once. A connection that is not kept costs a handshake.
const idleConns = 1024

// NewCalls are those of a member, self. What it answers on behalf of clients is recorded in traces.
func NewCalls(p *Port, self model.Member, members Members, traces *trace.Recorder, log *slog.Logger) *Calls {
	p.leading = members.Leading
	c := &Calls{port: p, self: self, members: members, traces: traces, log: log, answers: map[string]Answer{}, streams: map[string]Stream{},
		open: map[string]bool{}, book: map[string]string{}, turnedAway: func() {}}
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

// Handle has answer reply to the calls of a path. It may be asked the same thing
// again. Register before members are told of this one, at the start.
func (c *Calls) Handle(path string, answer Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[path] = answer
}

// HandleNewcomers is Handle for a path that those may ask too who are no members yet.
func (c *Calls) HandleNewcomers(path string, answer Answer) {
	c.Handle(path, answer)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[path] = true
}

// WhenTurnedAway has f be called when a leader refuses this member as a stranger.
func (c *Calls) WhenTurnedAway(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turnedAway = f
}

// Answerer returns what replies to the calls of a path, or a problem of the kind NotFound.
func (c *Calls) Answerer(path string) (Answer, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	a, ok := c.answers[path]
	if !ok {
		return nil, model.Problemf(model.NotFound, "member %s does not answer %s: it runs another version, or is starting", c.self.Name, path)
	}
	return a, nil
}

// Serve answers calls until the port is closed.
func (c *Calls) Serve() {
	c.server.Serve(c.port.calls) // always an error, says net/http: the lane is closed
}

// Close ends what is being answered, and drops the connections to others.
func (c *Calls) Close() {
	c.server.Close()
	c.client.CloseIdleConnections()
}

// ServeHTTP answers one call or fetch.
func (c *Calls) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	peer, question, err := c.question(r)
	if err != nil {
		reply(w, nil, err)
		return
	}
	if s := c.streamer(r.URL.Path); s != nil {
		if err := c.streamTo(w, r, s, question); err != nil {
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
	answer, err := a(withTag(ctx, r), peer, question)
	answered(err)
	reply(w, answer, err)
}

// traced is the context of a call, and notes in log and trace what became of one that a member makes
// for a client.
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
		c.log.Debug("call of a member", attrs...)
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
		status, raw = http.StatusInternalServerError, []byte(`{"messages":["the answer has no JSON"]}`)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(raw)))
	w.WriteHeader(status)
	w.Write(raw)
}

// question is who asks what, once it is known that they may.
func (c *Calls) question(r *http.Request) (peer string, body []byte, err error) {
	peer, _ = r.Context().Value(peerKey{}).(string)
	if err := c.mayAsk(peer, r); err != nil {
		return peer, nil, err
	}
	if r.ContentLength < 0 || r.ContentLength > Limit {
		return peer, nil, model.Problemf(model.TooLarge, "call %s: a body of %d bytes; the limit is %d", r.URL.Path, r.ContentLength, Limit)
	}
	body = make([]byte, r.ContentLength)
	if _, err := io.ReadFull(r.Body, body); err != nil {
		return peer, nil, model.Problemf(model.Malformed, "read the call %s: %w", r.URL.Path, err)
	}
	return peer, body, nil
}

// mayAsk refuses members that were removed, and strangers what newcomers may not ask.
func (c *Calls) mayAsk(peer string, r *http.Request) error {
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
	return &strangerError{cause: err, byLeader: c.members.Leading()}
}
