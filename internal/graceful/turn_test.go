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

func TestACrowdOfHandshakesLeavesProcessorsToTheRest(t *testing.T) {
	s := gracefultest.New(t)
	own, calculate := &s.TLS.Certificates[0], make(chan bool)
	var now, most atomic.Int64
	s.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		most.Store(max(most.Load(), now.Add(1)))
		defer now.Add(-1)
		<-calculate
		return own, nil
	}}
	srv := serve(t, s, &answers{})
	may := srv.conns.turns.free
	var clients sync.WaitGroup
	for range may + 5 {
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
	for srv.conns.count((*connection).received) < may+5 { // the limit is that of go test
		<-tick
	}
	close(calculate)
	clients.Wait()
	if n := int(most.Load()); n > may {
		t.Errorf("%d handshakes were calculated at once, and %d may be", n, may)
	}
}

// Behind a crowd a newcomer would wait the longest, and behind newcomers the first would starve.
func TestTurns_Order(t *testing.T) {
	for waited, want := range map[time.Duration][]int{0: {3, 2, 1, 0}, overdueAfter: {0, 3, 1, 2}} {
		synctest.Test(t, func(t *testing.T) {
			turns := &turns{}
			var order []int // a turn protects it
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

// Behind those who come later it would wait for ever, and its goroutine with it.
func TestAConnectionWaitsForItsTurnUntilItIsClosedOrLate(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	for want, gone := range map[time.Duration]chan struct{}{0: closed, headerLimit: nil} {
		synctest.Test(t, func(t *testing.T) {
			turns, began := &turns{}, time.Now()
			if turns.take(gone) || len(turns.waiting) > 0 || time.Since(began) != want {
				t.Errorf("after %s, not %s, %d wait", time.Since(began), want, len(turns.waiting))
			}
		})
	}
}
