package cluster

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"
)

// A suspended or disconnected leader closes no connections and never responds. Writes through the other
// members must succeed once they have elected a new one.
func TestPropose_SuspendedLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	child := h.child()
	must(t, h.members[0].node.HandOver(h.ctx(), "child"))
	for _, m := range h.members {
		m.write("through the child by " + m.self.Name)
	}
	h.disableRaftTimeout()
	must(t, child.process.Signal(syscall.SIGSTOP))
	defer child.process.Signal(syscall.SIGCONT)

	var writes sync.WaitGroup
	led := make(chan struct{}) // closed when another member leads
	for i := range 16 {
		writes.Go(func() {
			for n := 0; ; n++ {
				began, after := time.Now(), isClosed(led)
				m := h.members[i%2]
				a, err := m.node.Propose(context.Background(), createProfile(fmt.Sprintf("%d-%d", i, n)))
				if err == nil {
					err = a.Err()
				}
				if err != nil {
					t.Errorf("through %s, after %s: %v", m.self.Name, time.Since(began).Round(time.Millisecond), err)
				}
				if after {
					return
				}
				<-time.After(10 * time.Millisecond)
			}
		})
	}
	h.leader()
	close(led)
	ended := make(chan struct{})
	go func() { writes.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(testTimeout):
		t.Error("a write still waits for the suspended leader after the election")
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
