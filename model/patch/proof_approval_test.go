package patch

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestJudge_Approval(t *testing.T) {
	const begun = "has libssl 2; start a; pass a 1h"
	for name, c := range map[string]struct {
		steps, approved string
		waived          bool
		want            model.UpdateState
	}{
		"approved":           {proven, "openssl=2", false, model.UpdateProven},
		"another version":    {proven, "openssl=1", true, model.UpdateUnapproved},
		"during the bake":    {begun, "openssl=2", false, model.UpdateBaking},
		"waived":             {begun, "openssl=2", true, model.UpdateProven},
		"waived and untried": {wholeBake, "openssl=2", true, model.UpdateReady},
		"waived, but ill":    {begun + "; ill", "openssl=2", true, model.UpdateIll},
		"waived, but held":   {"has libssl 1", "openssl=2", true, model.UpdateUnproven},
	} {
		r := ruleOf(play(c.steps))
		r.RequireApproval = true
		r.Approved = Approved{c.approved: {ApprovalRequest: model.ApprovalRequest{Now: c.waived}}}
		if got := r.Judge(bookworm, openssl("2")); got.State != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}

func TestJudge_WaiverEndsWithUndo(t *testing.T) {
	s := play("has libssl 2; undo libssl 1; start a")
	s.sight.At = model.Stamp(now.Add(time.Hour))
	s.step("has", "libssl", "2")
	s.step("pass", "a", "1h")
	r := ruleOf(s)
	r.Approved = Approved{"openssl=2": {ApprovalRequest: model.ApprovalRequest{Now: true}, At: model.Stamp(now)}}
	if got := r.Judge(bookworm, openssl("2")); got.State != model.UpdateBaking {
		t.Errorf("got %+v", got)
	}
}

func TestBounded_KeepsNewest(t *testing.T) {
	old, recent := Approval{Versions: make([]string, ApprovalLimit)}, Approval{Versions: []string{"a=2"}}
	if got := BoundApprovals([]Approval{old, recent}); len(got) != 1 || len(got[0].Versions) != 1 {
		t.Errorf("got %d approvals", len(got))
	}
}
