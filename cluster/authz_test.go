package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// A compromised member can send any proposal, so the leader must do the authorization.
func TestAuthorize_CompromisedMember(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader, bad, victim := h.leader(), h.members[1], h.members[2]
	if bad == leader {
		bad = h.members[0]
	}
	propose := func(c fsm.Command) error {
		return bad.node.calls.PostOnce(h.ctx(), leader.self.ID, "/propose", "0", c.Encode(), nil)
	}
	before := leader.node.raft.CommitIndex()
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: victim.self.ID, Name: "n3", Raft: bad.self.Raft}}),
		fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{ID: victim.self.ID, Key: "of another"}}),
		fsm.New(fsm.OpMemberRemove, fsm.MemberRemove{ID: victim.self.ID}),
		fsm.New(fsm.OpTurnClaim, fsm.TurnClaim{Member: victim.self.ID}),
		fsm.New(fsm.OpUserRole, fsm.UserRole{Name: "eve", Role: "admin"}),
		fsm.New(fsm.OpTokenIssue, fsm.TokenIssue{Token: model.Token{User: "admin", Expires: "2099-01-01T00:00:00Z"}}).GivenBy(admin(), fsm.Level),
	} {
		for range 3 {
			err := propose(c)
			if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "member "+bad.self.Name+" proposed") {
				t.Errorf("%s: %v", c.Op, err)
			}
		}
	}
	if after := leader.node.raft.CommitIndex(); after != before {
		t.Errorf("%d entries were committed", after-before)
	}
	if n := h.log.count("refused a member's proposal", "proposed-by="+bad.self.Name, "command=turn.claim"); n != 1 {
		t.Errorf("three refusals logged %d lines, want 1", n)
	}

	late := createProfile("of next year")
	late.At = time.Now().AddDate(1, 0, 0).UTC().Format(time.RFC3339)
	must(t, propose(late))
	var acts []model.Act
	must(t, leader.store.View(func(v *fsm.View) (err error) { acts, err = v.Acts(0, 1); return err }))
	if at, err := time.Parse(time.RFC3339, acts[0].At); err != nil || time.Until(at).Abs() > time.Hour || acts[0].Through != bad.self.Name {
		t.Errorf("the audit trail has %+v (%v)", acts[0], err)
	}
}
