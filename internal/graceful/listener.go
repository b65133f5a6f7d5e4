package graceful

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// deadliner is a listener whose Accept can be interrupted, such as TCP's.
type deadliner interface {
	net.Listener
	SetDeadline(t time.Time) error
}

// listener wraps a socket and can be parked. While it is parked nothing is accepted, but the kernel keeps
// queueing connections for the socket's next user. Close leaves the socket open.
type listener struct {
	deadliner
	conns *connections

	mu      sync.Mutex // guards the fields below
	left    []net.Conn // handed over by the previous server
	parked  bool
	closed  bool
	looped  bool          // Accept was called, so park must wait for the accept loop
	changed chan struct{} // closed when parked or closed changes
	idle    chan struct{} // closed when the loop has stopped because of parked
}

func newListener(socket deadliner, left []net.Conn, conns *connections) (*listener, error) {
	// Clear any deadline that the previous listener has left on the socket.
	if err := socket.SetDeadline(time.Time{}); err != nil {
		return nil, err
	}
	return &listener{deadliner: socket, left: left, conns: conns, changed: make(chan struct{}), idle: make(chan struct{})}, nil
}

// Accept tracks each connection before returning it.
func (l *listener) Accept() (net.Conn, error) {
	for {
		if !l.wait() {
			return nil, net.ErrClosed
		}
		if c := l.next(); c != nil {
			return l.conns.add(c), nil
		}
		c, err := l.deadliner.Accept()
		if err == nil {
			return l.conns.add(c), nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, err
		}
	}
}

// next returns a connection handed over by the previous server, or nil.
func (l *listener) next() (c net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.left) > 0 {
		c, l.left = l.left[0], l.left[1:]
	}
	return c
}

// wait blocks while the listener is parked. It returns false if the listener is closed.
func (l *listener) wait() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.looped = true
	for l.parked && !l.closed {
		changed := l.changed
		l.signalIdle()
		l.mu.Unlock()
		<-changed
		l.mu.Lock()
	}
	return !l.closed
}

// signalIdle tells park that the accept loop has stopped. The caller holds mu.
func (l *listener) signalIdle() {
	select {
	case <-l.idle:
	default:
		close(l.idle)
	}
}

// wake makes the accept loop recheck parked and closed. The caller holds mu.
func (l *listener) wake() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// park stops accepting and waits for the accept loop to stop. It is idempotent.
func (l *listener) park() error {
	l.mu.Lock()
	if !l.parked {
		l.parked = true
		l.wake()
	}
	idle, wait := l.idle, l.looped && !l.closed
	err := l.SetDeadline(time.Unix(1, 0))
	l.mu.Unlock()
	if wait && err == nil {
		<-idle
	}
	return err
}

// unpark undoes park.
func (l *listener) unpark() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.parked || l.closed {
		return nil
	}
	l.parked, l.idle = false, make(chan struct{})
	l.wake()
	return l.SetDeadline(time.Time{})
}

// Close ends the accept loop. The socket stays open.
func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	l.signalIdle()
	l.wake()
	for _, c := range l.left {
		c.Close()
	}
	return l.SetDeadline(time.Unix(1, 0))
}

// takeLeft removes and returns the previous server's connections that have not been accepted yet.
func (l *listener) takeLeft() (left []net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	left, l.left = l.left, nil
	return left
}
