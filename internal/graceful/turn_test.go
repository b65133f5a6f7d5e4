package graceful

import (
	"crypto/tls"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/testrig/gracefultest"
)

func TestHandshakeQueue_LimitsConcurrency(t *testing.T) {
	s := gracefultest.New(t)
	own, proceed := &s.TLS.Certificates[0], make(chan bool)
	var now, most atomic.Int64
	s.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		most.Store(max(most.Load(), now.Add(1)))
		defer now.Add(-1)
		<-proceed
		return own, nil
	}}
	srv := serve(t, s, &okHandler{})
	allowed := srv.conns.turns.free
	var clients sync.WaitGroup
	for range allowed + 5 {
		clients.Go(func() {
			c, err := s.Dial()
			if err != nil {
				t.Error(err)
				return
			}
			c.Close()
		})
	}
	tick := time.Tick(time.Millisecond)
	for srv.conns.count((*connection).received) < allowed+5 { // bounded by the go test timeout
		<-tick
	}
	close(proceed)
	clients.Wait()
	if n := int(most.Load()); n > allowed {
		t.Errorf("%d concurrent handshakes, want at most %d", n, allowed)
	}
}

// The newest waiter goes first, but overdue waiters get every second turn.
func TestHandshakeQueue_NewestFirstWithoutStarvation(t *testing.T) {
	for waited, want := range map[time.Duration][]int{0: {3, 2, 1, 0}, overdueAfter: {0, 3, 1, 2}} {
		synctest.Test(t, func(t *testing.T) {
			turns := &turns{}
			var order []int // guarded by the turn
			var done sync.WaitGroup
			for i := range want {
				done.Go(func() {
					turns.take(nil)
					order = append(order, i)
					turns.end()
				})
				synctest.Wait()
			}
			time.Sleep(waited)
			turns.end()
			done.Wait()
			if !slices.Equal(order, want) {
				t.Errorf("after %s the turns came in the order %v, want %v", waited, order, want)
			}
		})
	}
}

// A connection stops waiting for its handshake when it is evicted or times out. Otherwise newer connections
// could keep it and its goroutine waiting forever.
func TestHandshakeQueue_WaitEndsOnEvictionOrTimeout(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	for want, evicted := range map[time.Duration]chan struct{}{0: closed, headerTimeout: nil} {
		synctest.Test(t, func(t *testing.T) {
			turns, began := &turns{}, time.Now()
			if turns.take(evicted) || len(turns.waiting) > 0 || time.Since(began) != want {
				t.Errorf("returned after %s, want %s; %d waiters left", time.Since(began), want, len(turns.waiting))
			}
		})
	}
}
