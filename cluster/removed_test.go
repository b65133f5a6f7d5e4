package cluster

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
)

// rejoinAttempts returns ways to restart a removed member from its data directory. An error means that the
// daemon would exit.
func rejoinAttempts(h *harness) map[string]func(*member) error {
	return map[string]func(*member) error{
		"unchanged": func(m *member) error {
			m.listen(m.self.Raft)
			return m.tryOpen(Config{})
		},
		"at another address": func(m *member) error {
			m.listen("127.0.0.3:0")
			m.self.Raft = m.listener.Addr().String()
			m.open(Config{})
			m.run()
			return nil
		},
		"without its log": func(m *member) error {
			must(h.t, os.Remove(filepath.Join(m.dir, "raft.db")))
			must(h.t, datadir.Resync(m.dir, m.log))
			m.listen(m.self.Raft)
			return m.tryOpen(Config{})
		},
		"with a join token": func(m *member) error {
			for _, name := range []string{"raft.db", "state"} {
				must(h.t, os.RemoveAll(filepath.Join(m.dir, name)))
			}
			m.listen(m.self.Raft)
			j := h.joinFor()
			return m.tryOpen(Config{Join: &j})
		},
	}
}

func TestRemovedMember_CannotRejoin(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	out := h.members[2]
	address := out.self.Raft
	h.sameRecords()
	out.kill()
	copied := out.copyDir()
	must(t, h.members[0].node.Remove(h.ctx(), out.self.Name))

	for way, try := range rejoinAttempts(h) {
		out.restoreDir(copied)
		if err := try(out); err == nil {
			eventually(t, way+": the member reports its removal", func() error {
				if !out.node.Removed() {
					return errors.New("Removed() = false")
				}
				return nil
			})
			out.kill()
		} else if !strings.Contains(err.Error(), "n3 was removed from the cluster on 2") {
			t.Errorf("%s: %v", way, err)
		} else {
			out.listener.Close() // it may already be closed
		}
		if _, there := h.leader().node.raft.Server(out.self.ID); there {
			t.Fatalf("%s: the removed member rejoined", way)
		}
	}
	if n := h.log.count("refused a removed member"); n == 0 || n > 2 {
		t.Errorf("two members logged %d refusals, want 1 or 2", n)
	}

	replacement := h.add(out.self.Name)
	must(t, replacement.listener.Close())
	replacement.listen(address)
	replacement.self.Raft = address
	j := h.joinFor()
	replacement.open(Config{Join: &j})
	h.sameRecords()
	if n := len(h.leader().node.Voters()); n != 3 {
		t.Errorf("got %d voters after a fresh join, want 3", n)
	}
}

// A removal closes the member's Raft connections, over which it could otherwise pose as the leader.
func TestRemove_ClosesRaftConnections(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	out, other := h.members[2], h.members[1]
	h.sameRecords()
	dialRaft := func() error {
		c, err := out.node.port.Dial(h.ctx(), other.self.Raft, port.ProtocolRaft, "")
		must(t, err)
		_, err = c.Read(make([]byte, 1))
		return err
	}
	before := make(chan error, 1)
	go func() { before <- dialRaft() }()

	must(t, h.members[0].node.Remove(h.ctx(), out.self.Name))

	if err := <-before; err == nil || errors.Is(err, net.ErrClosed) {
		t.Errorf("existing connection: %v", err)
	}
	if err := dialRaft(); err == nil || !strings.Contains(err.Error(), "bad certificate") {
		t.Errorf("new connection: %v", err)
	}
}

// An enrolment is valid only for the data directory that it was made with.
func TestJoin_CertificateWithoutEnrolment(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	m := h.add("n3")
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), 0, 0)
	must(t, err)
	h.enrolOnly(m, token)
	m.self.Incarnation = "another"

	err = m.tryOpen(Config{Join: &pki.Invitation{}})

	if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "no join token was used for it") {
		t.Errorf("got %v", err)
	}
	h.wantMembers("n1", "n2")
}

// A member's ID and incarnation are public, and must not suffice to enrol.
func TestEnrol_RefusesImpersonation(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	for _, m := range h.members {
		thief := h.add("thief")
		thief.self.ID, thief.self.Incarnation, thief.self.Name = m.self.ID, m.self.Incarnation, m.self.Name
		j := h.joinFor()
		err := thief.tryOpen(Config{Join: &j})
		if err == nil || !strings.Contains(err.Error(), "belongs to a member with another key") {
			t.Errorf("as %s: %v", m.self.Name, err)
		}
	}
	nameless := h.add("localhost")
	nameless.self.ID = "localhost"
	j := h.joinFor()
	if err := nameless.tryOpen(Config{Join: &j}); err == nil || !strings.Contains(err.Error(), "expected a UUID") {
		t.Errorf("host name as ID: %v", err)
	}
}
