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

// The protocols on the member-to-member port. A new version of one gets a new
// name, so that both can be served while an upgrade rolls.
const (
	ProtocolRaft = "theseus-raft/1"
	ProtocolCall = "theseus-call/1"
)

// Port is the member-to-member port: one TCP listener, whose connections go to
// raft or to the calls once they have shown a member's certificate.
type Port struct {
	Raft  *Lane
	calls *Lane

	listener net.Listener
	keys     *pki.Keys
	log      *slog.Logger
	refusals refusals
	admit    func(member string) error // why a member may not speak Raft, or nil; Run sets it
	leading  func() bool               // reports whether this member leads; NewCalls sets it
	shaking  handshakes
	stopped  chan struct{} // closed when the accept loop has ended

	// mu is held to read or change what follows.
	mu     sync.Mutex
	parked bool
	closed bool
	conns  map[*conn]bool
}

// New is the port behind a listener, which may be inherited. Until Run is called the
// kernel queues what comes in.
func New(l net.Listener, k *pki.Keys, log *slog.Logger) *Port {
	return &Port{listener: l, keys: k, log: log, Raft: newLane(l.Addr()), calls: newLane(l.Addr()),
		refusals: refusals{log: log},
		stopped:  make(chan struct{}), conns: map[*conn]bool{}}
}

// Run accepts until Park or Close. Admit is why a member may not speak Raft, or nil; what
// it may call, Calls decide: they can tell it why not.
func (p *Port) Run(admit func(member string) error) {
	defer close(p.stopped)
	p.admit = admit
	for {
		c, err := p.listener.Accept()
		switch {
		case err == nil:
			go p.shake(p.shaking.begin(c))
		case p.over() || errors.Is(err, net.ErrClosed):
			return
		default: // out of descriptors, say
			if times, due := p.refusals.tally.Due("accept"); due {
				p.log.Warn("could not accept a member's connection", "times", times, "error", err)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
}

func (p *Port) over() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.parked || p.closed
}

func (p *Port) shake(raw *handshake) {
	c := &conn{Conn: raw.Conn, port: p}
	if !p.track(c) {
		p.shaking.end(raw, false)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), pki.HandshakeLimit)
	defer cancel()
	secured, peer, err := p.keys.Accept(ctx, c, p.mayShake, ProtocolRaft, ProtocolCall)
	if err == nil && peer.Stranger != nil {
		p.turnAway(secured, peer.Stranger)
		err = peer.Stranger
	}
	p.shaking.end(raw, err == nil)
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

// mayShake leaves it to the calls to say why they refuse somebody.
func (p *Port) mayShake(peer pki.Peer) error {
	switch {
	case peer.Protocol != ProtocolRaft:
		return nil
	case peer.Stranger != nil:
		return peer.Stranger
	}
	return p.admit(peer.ID)
}

// Recheck ends the Raft connections of members that were removed.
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

// track remembers an open connection, so that Close can end it at once.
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

// Dial connects to a member, to any if its id is empty; the connection ends with the port.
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

// Park stops accepting and leaves the listener open: the kernel queues what
// comes in for the next image of this process.
func (p *Port) Park() error {
	l, ok := p.listener.(interface{ SetDeadline(time.Time) error })
	if !ok {
		return fmt.Errorf("pause the member port: a %T takes no deadline", p.listener)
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

// conn is a connection that the port knows of.
type conn struct {
	net.Conn
	port *Port
	raft string // the member at the other end, if it speaks Raft; the port's mu is held to set it
}

func (c *conn) Close() error {
	c.port.mu.Lock()
	delete(c.port.conns, c)
	c.port.mu.Unlock()
	return c.Conn.Close()
}
