package port

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
)

// The protocols on the member port. Each new version gets a new name, so that both can be served during a
// rolling upgrade.
const (
	ProtocolRaft = "theseus-raft/1"
	ProtocolCall = "theseus-call/1"
)

// Port is the member port: one TCP listener whose authenticated connections go to Raft or to Calls.
type Port struct {
	Raft  *Lane
	calls *Lane

	listener  net.Listener
	keys      *pki.Keys
	log       *slog.Logger
	refusals  refusals
	admit     func(member string) error // authorizes Raft connections; set by Run
	leading   func() bool               // reports whether this member leads; NewCalls sets it
	pending   handshakes
	greetings chan struct{} // holds a value for each slot in use
	stopped   chan struct{} // closed when the accept loop has ended

	// mu guards the fields below.
	mu     sync.Mutex
	parked bool
	closed bool
	conns  map[*conn]bool
}

// New returns a Port on a listener, which may be inherited. The kernel queues connections until Run is
// called.
func New(l net.Listener, k *pki.Keys, log *slog.Logger) *Port {
	return &Port{listener: l, keys: k, log: log, Raft: newLane(l.Addr()), calls: newLane(l.Addr()),
		refusals: refusals{log: log}, greetings: make(chan struct{}, greetingsAtOnce),
		stopped: make(chan struct{}), conns: map[*conn]bool{}}
}

// Run accepts connections until Park or Close is called. admit authorizes Raft connections. HTTP calls are
// authorized later, by Calls, so that a refusal can include the reason.
func (p *Port) Run(admit func(member string) error) {
	defer close(p.stopped)
	p.admit = admit
	for {
		c, err := p.listener.Accept()
		switch {
		case err == nil:
			go p.authenticate(p.pending.begin(c))
		case p.stopping() || errors.Is(err, net.ErrClosed):
			return
		default: // for example, out of file descriptors
			if times, due := p.refusals.tally.Due("accept"); due {
				p.log.Warn("could not accept a member's connection", "times", times, "error", err)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
}

func (p *Port) stopping() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.parked || p.closed
}

func (p *Port) authenticate(raw *handshake) {
	c := &conn{Conn: raw.Conn, port: p}
	if !p.track(c) {
		p.pending.end(raw, false)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), pki.HandshakeLimit)
	defer cancel()
	g := &greeting{Conn: c, slots: p.greetings}
	secured, peer, err := p.keys.Accept(ctx, g, p.admitPeer, ProtocolRaft, ProtocolCall)
	g.free()
	if err == nil && peer.Stranger != nil {
		p.turnAway(secured, peer.Stranger)
		err = peer.Stranger
	}
	p.pending.end(raw, err == nil)
	if err != nil {
		p.refusals.note(err, raw.RemoteAddr().String())
		c.Close()
		return
	}
	l := p.calls
	if peer.Protocol == ProtocolRaft {
		l = p.Raft
		p.mu.Lock()
		c.raft = peer.ID
		p.mu.Unlock()
	}
	l.put(&Conn{Conn: secured, Member: peer.ID})
}

// admitPeer returns an error if a peer may not open a Raft connection. HTTP calls are authorized later, so
// that a refusal can give the reason.
func (p *Port) admitPeer(peer pki.Peer) error {
	switch {
	case peer.Protocol != ProtocolRaft:
		return nil
	case peer.Stranger != nil:
		return peer.Stranger
	}
	return p.admit(peer.ID)
}

// Recheck closes the Raft connections of removed members.
func (p *Port) Recheck() {
	p.mu.Lock()
	var open []*conn
	for c := range p.conns {
		if c.raft != "" {
			open = append(open, c)
		}
	}
	p.mu.Unlock()
	for _, c := range open {
		if errors.As(p.admit(c.raft), new(*RemovedError)) {
			c.Close()
		}
	}
}

// track registers a connection for Close. If the port is already closed, it closes c and returns false.
func (p *Port) track(c *conn) bool {
	p.mu.Lock()
	closed := p.closed
	p.conns[c] = !closed
	p.mu.Unlock()
	if closed {
		c.Close()
	}
	return !closed
}

// Dial connects to a member. An empty ID accepts any member. The connection is closed with the port.
func (p *Port) Dial(ctx context.Context, address, protocol, member string) (net.Conn, error) {
	secured, err := p.keys.Dial(ctx, address, protocol, member)
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: secured, port: p}
	if !p.track(c) {
		return nil, net.ErrClosed
	}
	return c, nil
}

// Park stops accepting but leaves the listener open, so that the kernel queues connections across an exec.
func (p *Port) Park() error {
	l, ok := p.listener.(interface{ SetDeadline(time.Time) error })
	if !ok {
		return fmt.Errorf("pause the member port: a %T does not support deadlines", p.listener)
	}
	p.mu.Lock()
	p.parked = true
	p.mu.Unlock()
	if err := l.SetDeadline(time.Unix(1, 0)); err != nil {
		return fmt.Errorf("pause the member port: %w", err)
	}
	<-p.stopped
	return nil
}

// Close ends every connection, and closes the listener unless it is parked.
func (p *Port) Close() {
	p.mu.Lock()
	conns, parked := p.conns, p.parked
	p.conns, p.closed = map[*conn]bool{}, true
	p.mu.Unlock()
	if !parked {
		p.listener.Close()
	}
	p.Raft.Close()
	p.calls.Close()
	for c := range conns {
		c.Close()
	}
}

// conn is a connection that the port tracks.
type conn struct {
	net.Conn
	port *Port
	raft string // the peer's ID, for a Raft connection; set under port.mu
}

func (c *conn) Close() error {
	c.port.mu.Lock()
	delete(c.port.conns, c)
	c.port.mu.Unlock()
	return c.Conn.Close()
}
