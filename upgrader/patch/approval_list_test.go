package patch

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

func TestApprovalList_Facts(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		id := c.planForN2(model.HostWork{Packages: updatesOf("baked", "baking", "untried"), Reboot: true,
			Fixes: []model.Fixes{{Packages: []string{"baked"}, CVEs: []string{"CVE-2027-10", "CVE-2027-9"}},
				{Packages: []string{"baking"}, Unknown: "no changelog"}},
			Restarts: map[string]model.UpdateRestarts{"baked": {Units: []string{"db"}}, "baking": {}}})
		first := patch.Proof{Packages: map[string]patch.Package{"baked": {Version: "2", Batch: 1}, "baking": {Version: "2", Batch: 2}},
			Batches: map[int]patch.Batch{1: {Settled: 200 * time.Hour}, 2: {Settled: time.Hour}}}
		c.must(fsm.OpHostProof, fsm.HostProof{Member: "1", Host: first})
		later := patch.Update{Source: "baked", Binaries: []model.PackageChange{{Name: "baked", From: "1", To: "3"}}}
		other := patch.Proof{Packages: map[string]patch.Package{"baked": {Version: "1"}, "baking": {Version: "1"}, "untried": {Version: "1"}},
			Offers: []patch.Offer{{Update: later}}}
		c.must(fsm.OpHostProof, fsm.HostProof{Member: "2", Host: other})

		wantRows := func(unlessLater model.Need) {
			t.Helper()
			want := []model.ApprovalUpdate{
				{Bake: model.Baked, CVEs: []string{"CVE-2027-9", "CVE-2027-10"}, Restarts: []string{"db"},
					Superseded: model.NeedYes, SupersededBy: "3"},
				{Bake: model.Baking, CVEsUnknown: "no changelog", Superseded: unlessLater},
				{Bake: model.BakeUntried, RestartsUnknown: true, Superseded: unlessLater},
			}
			list, err := c.ApprovalList(id)
			if err != nil || len(list.Updates) != len(want) || len(list.Reboots) != 1 {
				t.Fatalf("got %+v, %v", list, err)
			}
			for i, got := range list.Updates {
				want[i].JudgedUpdate, want[i].Security, want[i].ApprovedBy = got.JudgedUpdate, got.Security, got.ApprovedBy
				want[i].Hosts, want[i].From = []string{"n2"}, []string{"1"}
				if !reflect.DeepEqual(got, want[i]) {
					t.Errorf("got  %+v\nwant %+v", got, want[i])
				}
			}
		}
		c.must(fsm.OpHostState, fsm.HostState{Member: "2", State: &model.PatchState{Unknown: true}})
		wantRows(model.NeedUnknown)
		c.must(fsm.OpHostState, fsm.HostState{Member: "2", State: &model.PatchState{}})
		wantRows(model.NeedNo)

		rule := patch.ProofRule{Staged: true, RequireApproval: true, First: []patch.FirstHost{patch.NewFirstHost("n1", first, "")}}
		untried := patch.Update{Source: "untried", Binaries: updatesOf("untried")}
		if why := rule.Judge("", patch.Offer{Update: untried}).Why; !strings.Contains(why, "have not tried it") {
			t.Errorf("`host updates` would say only: %s", why)
		}

		waiver := model.UpdateApproval{ApprovalRequest: model.ApprovalRequest{Now: true}, Run: id, By: "ann"}
		c.must(fsm.OpRunApprove, fsm.RunApprove{Approval: patch.Approval{UpdateApproval: waiver, Versions: []string{"baking=2", "untried=2"}}})
		wantRows(model.NeedNo) // a waiver bakes nothing
	})
}

func TestApprovalList_WorstHostCounts(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), approving, "eve"))
		id := c.poll(1, 3)
		for member, platform := range map[string]patch.Platform{"2": "debian bookworm amd64", "3": "debian trixie amd64"} {
			c.must(fsm.OpHostWork, fsm.HostWork{ID: id, Run: 1, Member: member, Work: model.HostWork{Packages: updatesOf("a")}})
			c.must(fsm.OpHostProof, fsm.HostProof{Member: member, Host: patch.Proof{Platform: platform}})
		}
		c.move(model.PhaseRolling)
		c.must(fsm.OpHostProof, fsm.HostProof{Member: "1", Host: patch.Proof{Platform: "debian bookworm amd64",
			Packages: map[string]patch.Package{"a": {Version: "2", Batch: 1}}, Batches: map[int]patch.Batch{1: {Settled: 200 * time.Hour}}}})
		if list, err := c.ApprovalList(id); err != nil || len(list.Updates) != 1 || list.Updates[0].Bake != model.BakeUntried {
			t.Errorf("got %+v, %v", list, err)
		}
	})
}
