package cluster

import (
	"context"
	"fmt"
	"testing"
)

// run starts Node.Run in the background, as the daemon does.
func (m *member) run() {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { m.node.Run(ctx); close(done) }()
	m.t.Cleanup(func() { cancel(); <-done })
}

// restartAt kills a member and starts it at a new address.
func (m *member) restartAt(address string) {
	m.t.Helper()
	m.kill()
	m.listen(address)
	m.self.Raft = m.listener.Addr().String()
	m.start(Config{})
	m.run()
}

func TestMove_AddressPropagates(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	moved := h.members[2]
	moved.restartAt("127.0.0.9:0")
	for _, m := range h.members {
		h.awaitAddress(m, moved)
	}
	a := h.leader().write("after")
	must(t, moved.store.WaitApplied(h.ctx(), a.Index))
}

// Later joiners must get the new address.
func TestMove_LaterJoinerGetsNewAddress(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	first := h.members[0]
	first.restartAt("127.0.0.9:0")
	h.awaitAddress(first, first)
	a := h.join("n2").write("after")
	must(t, first.store.WaitApplied(h.ctx(), a.Index))
}

func (h *harness) awaitAddress(m, moved *member) {
	h.t.Helper()
	eventually(h.t, m.self.Name+" knows the address", func() error {
		if s, _ := m.node.raft.Server(moved.self.ID); s.Address != moved.self.Raft {
			return fmt.Errorf("got address %s, want %s", s.Address, moved.self.Raft)
		}
		return nil
	})
}
