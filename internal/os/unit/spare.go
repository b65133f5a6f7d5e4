package unit

import (
	"os"
	"slices"
	"sync"
	"time"
)

// A connection costs systemd about 3 ms of CPU time, because it sets up all its objects for each. So an operation leaves
// its connection to the next one. It does not stay for long, since systemd sends it every change of every unit.
var spares = spareConnections{keep: 500 * time.Millisecond}

// spareConnections holds the unused connections to systemd's private socket.
type spareConnections struct {
	keep time.Duration

	mu  sync.Mutex
	all []spare
}

type spare struct {
	*connection
	expiry *time.Timer
}

func (s *spareConnections) add(c *connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(old spare) bool { return !old.raw.Connected() })
	s.all = append(s.all, spare{c, time.AfterFunc(s.keep, c.close)})
}

// take returns the newest connection to a socket, or nil.
func (s *spareConnections) take(socket os.FileInfo) *connection {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, one := range slices.Backward(s.all) {
		if os.SameFile(one.socket, socket) && one.raw.Connected() && one.expiry.Stop() {
			s.all = slices.Delete(s.all, i, i+1)
			return one.connection
		}
	}
	return nil
}
