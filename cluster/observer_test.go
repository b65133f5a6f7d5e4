package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// observe adds a member without a vote.
func (h *harness) observe(name string) *member {
	h.t.Helper()
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(h.t, err)
	m := h.add(name)
	m.self.Observer = true
	m.open(Config{Join: &pki.Invitation{URL: h.members[0].api.URL, Token: token}})
	return m
}

func TestObserver_ServesWithoutVote(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	o := h.observe("o")
	if voters := o.node.Voters(); len(voters) != 2 {
		t.Errorf("got %d voters: %v", len(voters), voters)
	}
	o.write("through the observer")
	must(t, o.node.ReadIndex(h.ctx()))
	if got := o.profiles(); len(got) != 1 {
		t.Errorf("got the profiles %v", got)
	}
	peers, err := h.members[0].node.Peers(h.ctx())
	must(t, err)
	for _, p := range peers {
		if observes := p.Name == "o"; p.Observer != observes || p.Voter == observes {
			t.Errorf("%s: voter %v, observer %v", p.Name, p.Voter, p.Observer)
		}
	}
	must(t, o.store.View(func(v *fsm.View) error {
		m, err := v.Member(o.self.ID)
		if !m.Observer {
			t.Errorf("the record does not mark an observer: %+v", m)
		}
		return err
	}))
	if err := h.members[0].node.HandOver(h.ctx(), "o"); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "no vote") {
		t.Errorf("hand over to the observer: %v", err)
	}
	must(t, h.members[1].node.Remove(h.ctx(), "o"))
}

// A member that lost its log asks to be demoted. With only two voters, the other voter may let it skip the
// demotion. An observer must never allow that: voters may have been added while the observer was down, and the
// caller's vote could then lose acknowledged entries.
func TestObserver_RefusesDemote(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	o := h.observe("o")
	var moved *port.NotLeaderError
	if err := o.node.Call(h.ctx(), o.self.ID, "/demote", map[string]string{"member": h.members[1].self.ID}, nil); !errors.As(err, &moved) {
		t.Errorf("got %v", err)
	}
}

// The leader paces a joiner like an observer, and commits its vote without it.
func TestJoin_KnowsItsVoteAmongManyObservers(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	for i := range 12 {
		h.observe(fmt.Sprint("o", i))
	}
	m, invitation := h.add("voter"), h.joinFor()
	m.open(Config{Join: &invitation})
	if !slices.Contains(m.node.Voters(), m.self.ID) {
		t.Error("the join has returned, and the member takes itself for an observer")
	}
}

func TestObserver_NotInQuorum(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	h.observe("o")
	h.members[1].kill()
	err := h.members[0].node.checkRemovable(h.ctx(), h.members[2].self.ID)
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "of the 2 remaining voters only 1 answer") {
		t.Errorf("remove the observer without a quorum: %v", err)
	}
	h.members[1].start(Config{})
}

// An upgrade starts after the joiner enters the configuration, but before it is recorded. The joiner is
// removed again.
func TestJoin_UndoneIfUpgradeStartsMeanwhile(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	n := h.members[0].node
	joiner := model.Member{ID: datadir.NewUUID(), Name: "late", Raft: "127.0.0.9:1"}
	must(t, n.raft.Add(h.ctx(), "add it", consensus.Server{ID: joiner.ID, Address: joiner.Raft}))
	h.inUpgrade(model.PhaseRolling)

	err := n.putOnRecord(h.ctx(), joiner)

	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "frozen") {
		t.Errorf("got %v", err)
	}
	if _, there := n.raft.Server(joiner.ID); there {
		t.Error("the joiner is still in the configuration")
	}
}

// joinLimited adds members at once, which vote only while the cluster has fewer than maxVoters voters.
func (h *harness) joinLimited(maxVoters int, through *member, names ...string) {
	h.t.Helper()
	token, _, err := through.node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(h.t, err)
	joined := make(chan error)
	for _, name := range names {
		m := h.add(name)
		go func() {
			joined <- m.tryOpen(Config{Join: &pki.Invitation{URL: through.api.URL, Token: token}, MaxVoters: maxVoters})
		}()
	}
	for range names {
		must(h.t, <-joined)
	}
}

// wantVoters checks the number of voters, and that each member's own record agrees with its role.
func (h *harness) wantVoters(want int) {
	h.t.Helper()
	voters := h.leader().node.Voters()
	if len(voters) != want {
		h.t.Errorf("got %d voters, want %d", len(voters), want)
	}
	for _, m := range h.members {
		must(h.t, m.store.View(func(v *fsm.View) error {
			record, err := v.Member(m.self.ID)
			if record.Observer == slices.Contains(voters, m.self.ID) {
				h.t.Errorf("the record of %s has the wrong role: %+v", m.self.Name, record)
			}
			return err
		}))
	}
}

func TestMaxVoters_HostsJoinAtOnce(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	h.joinLimited(3, h.members[0], "a", "b", "c", "d")
	h.wantVoters(3)
	for _, m := range h.members[1:] { // a repeated request changes no role, whatever the limit
		for _, limit := range []int{1, 9} {
			again := struct {
				Member    model.Member `json:"member"`
				MaxVoters int          `json:"maxVoters"`
			}{m.self, limit}
			must(t, m.node.Call(h.ctx(), h.members[0].self.ID, "/join-max-voters", again, nil))
		}
	}
	h.wantVoters(3)
}

func TestMaxVoters_ObserverMoves(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	h.joinLimited(1, h.members[0], "o")
	o := h.members[1]
	o.restartAt("127.0.0.9:0")
	h.awaitAddress(h.members[0], o)
	h.join("n2") // waits for the leader to finish the move
	h.wantVoters(2)
}

// The settings that made it an observer applied only to its first start.
func TestObserver_KeepsRoleAfterLosingLog(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	h.joinLimited(1, h.members[0], "o")
	o := h.members[1]
	o.kill()
	must(t, os.Remove(filepath.Join(o.dir, "raft.db")))
	must(t, datadir.Resync(o.dir, o.log))
	o.start(Config{})
	o.write("after its return")
	h.wantVoters(1)
}

// Enough observers for the leader to pace its appends. They get entries that nobody waits for, and their own
// writes and reads.
func TestObserver_ManyKeepUp(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	h.joinLimited(1, h.members[0], strings.Fields("a b c d e f g h i j")...)
	h.members[10].write("first")
	must(t, h.members[9].node.ReadIndex(h.ctx()))
	if got := h.members[9].profiles(); len(got) != 1 {
		t.Errorf("got the profiles %v", got)
	}
	archive, content := h.stage(h.members[1], 3<<20)
	h.members[0].write("last")
	for _, m := range h.members {
		eventually(t, m.self.Name+" has the last write", func() error { return atLeast(2, len(m.profiles())) })
		m.wantPackage(archive, content)
	}
}
