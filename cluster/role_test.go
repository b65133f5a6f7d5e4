package cluster

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestSetRole(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	first := h.members[0]
	h.joinLimited(1, first, "o")
	o := h.members[1]
	refused := func(m *member, observer bool, why string) {
		t.Helper()
		if err := first.node.SetRole(h.ctx(), m.self.Name, observer); err == nil || !strings.Contains(err.Error(), why) {
			t.Fatalf("got %v, want %q", err, why)
		}
	}
	refused(first, true, "the only voter")
	o.kill()
	refused(o, false, "does not answer")
	o.start(Config{})
	o.write("back")

	must(t, first.node.SetRole(h.ctx(), "o", false))
	must(t, first.node.SetRole(h.ctx(), first.self.Name, true))
	_, err := first.node.Propose(h.ctx(), fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: first.self}))
	must(t, err) // that report has its old role
	first.kill()
	o.write("alone")
	first.start(Config{})
	first.write("as an observer")
	h.wantVoters(1)
}

func TestSetRole_KeepsQuorum(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader := h.leader()
	others := lists.Without(h.members, func(m *member) bool { return m == leader })
	others[0].kill()
	if err := leader.node.SetRole(h.ctx(), others[1].self.ID, true); model.KindOf(err) != model.Conflict {
		t.Fatalf("a live voter beside a dead one: %v", err)
	}
	must(t, leader.node.SetRole(h.ctx(), others[0].self.ID, true))
	leader.write("with two voters")
}
