package graceful

import (
	"net"
	"os"
	"testing"
	"time"
)

// slow is a listener that accepts one more connection after its deadline is set.
type slow struct {
	net.Listener
	accepting chan struct{} // once for each call of Accept
	deadline  chan struct{}
	conns     chan net.Conn
}

func (s *slow) SetDeadline(at time.Time) error {
	if !at.IsZero() {
		close(s.deadline)
	}
	return nil
}

func (s *slow) Accept() (net.Conn, error) {
	s.accepting <- struct{}{}
	if c, ok := <-s.conns; ok {
		return c, nil
	}
	return nil, os.ErrDeadlineExceeded
}

func TestPark_TracksConnAcceptedLate(t *testing.T) {
	l := &slow{accepting: make(chan struct{}), deadline: make(chan struct{}), conns: make(chan net.Conn)}
	g := unlimited()
	d, err := newListener(l, nil, g)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for {
			if _, err := d.Accept(); err != nil {
				return
			}
		}
	}()
	<-l.accepting
	l.conns <- fakeConn{}
	<-l.accepting // the loop accepts again
	go func() {
		<-l.deadline
		l.conns <- fakeConn{}
		close(l.conns)
	}()
	if err := d.park(); err != nil {
		t.Fatal(err)
	}
	if got := g.count(func(*connection) bool { return true }); got != 2 {
		t.Errorf("%d connections tracked after park, want 2", got)
	}
	d.mu.Lock()
	d.closed = true
	d.wake()
	d.mu.Unlock()
}
