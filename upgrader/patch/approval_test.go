package patch

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/preflight"
)

var approving = model.PatchSchedule{Window: staged.Window, Options: &model.PatchOptions{First: "n1", Bake: "144h", RequireApproval: true}}

func TestApproval_OtherPatches(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), approving, "eve"))
		for options, want := range map[string]string{
			``:                "unapproved",
			`{"first": "n1"}`: "unapproved",
			`{"on": "n1"}`:    "",

			`{"ignore": ["unapproved"]}`:               "",
			`{"first": "n1", "requireApproval": true}`: "",
			`{"first": "n2", "requireApproval": true}`: "unapproved",
			`{"on": "n1", "requireApproval": true}`:    preflight.Options,
		} {
			c.wantFinding(anyPatch, options, want)
		}
		c.wantFinding(model.HostRun{Reboot: model.RebootAlways}, "", "")
	})
}

func TestApproval_CoversItsList(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), approving, "eve"))
		id := c.poll(1, 3)
		approve := func(digest string) error {
			_, err := c.Approve(t.Context(), id, model.ApprovalRequest{Digest: digest}, "ann")
			return err
		}
		c.must(fsm.OpHostWork, fsm.HostWork{ID: id, Run: 1, Member: "2", Work: model.HostWork{Packages: updatesOf("a", "b")}})
		c.refused(approve("x"), model.Conflict, "still downloading")
		c.move(model.PhaseRolling)
		both, err := c.ApprovalList(id)
		c.ok(err)
		c.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "b"}})
		c.refused(approve(both.Digest), model.Conflict, "has changed")
		c.refused(approve(""), model.Malformed, "digest")
		c.wantApproved(id, "[]")

		one, err := c.ApprovalList(id)
		c.ok(err)
		c.ok(approve(one.Digest))
		c.wantApproved("later", "[a=2]")
		c.ok(c.RemoveSchedule(t.Context(), "eve"))
		c.wantApproved("later", "[]")
		c.wantApproved(id, "[a=2]")
	})
}

func TestApproval_OmitsInstalled(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), approving, "eve"))
		id := c.poll(1, 3)
		c.must(fsm.OpHostWork, fsm.HostWork{ID: id, Run: 1, Member: "2", Work: model.HostWork{Packages: updatesOf("p1", "p100")}})
		c.move(model.PhaseRolling)
		c.must(fsm.OpHostProof, fsm.HostProof{Member: "2", Host: recordOf("2")})
		if list, err := c.ApprovalList(id); err != nil || len(list.Updates) != 1 || list.Updates[0].Source != "p100" {
			t.Errorf("got %+v, %v", list, err)
		}
	})
}

// planForN2 starts the approving schedule's patch, in which n2 has some work, and returns its ID.
func (c *cluster) planForN2(work model.HostWork) string {
	c.t.Helper()
	c.ok(c.SetSchedule(c.t.Context(), approving, "eve"))
	id := c.poll(1, 3)
	c.must(fsm.OpHostWork, fsm.HostWork{ID: id, Run: 1, Member: "2", Work: work})
	c.move(model.PhaseRolling)
	return id
}

func (c *cluster) approveAll(id string) {
	c.t.Helper()
	list, err := c.ApprovalList(id)
	c.ok(err)
	_, err = c.Approve(c.t.Context(), id, model.ApprovalRequest{Digest: list.Digest}, "ann")
	c.ok(err)
}

func (c *cluster) wantApproved(run, want string) {
	c.t.Helper()
	all, err := c.records.View().Approved(run, &approving.Name)
	if got := fmt.Sprint(slices.Sorted(maps.Keys(all))); err != nil || got != want {
		c.t.Errorf("for the run %s: got %s, want %s: %v", run, got, want, err)
	}
}

func TestApproval_TakenBack(t *testing.T) {
	work := model.HostWork{Sources: map[string]string{"dmsetup": "lvm2"},
		Packages: append(updatesOf("a", "lvm2"), model.PackageChange{Name: "dmsetup", From: "2:1.01", To: "2:1.02"})}
	for entry, want := range map[model.PackageVersion]string{
		{Package: "a", Version: "2"}:                          "[lvm2=2]",
		{Package: "a"}:                                        "[lvm2=2]",
		{Package: "a", Version: "3"}:                          "[a=2 lvm2=2]",
		{Package: "dmsetup", Version: "1.02", Source: "lvm2"}: "[a=2]",
	} {
		inCluster(t, fsm.Level, func(c *cluster) {
			id := c.planForN2(work)
			c.approveAll(id)
			c.must(fsm.OpWithhold, model.Withheld{PackageVersion: entry})
			c.wantApproved(id, want)
			c.must(fsm.OpAllow, fsm.Allow{PackageVersion: entry, Prune: true})
			c.wantApproved("later", want)
		})
	}
}

func TestApproval_NotRevivedByAllow(t *testing.T) {
	for level, want := range map[int]string{fsm.ServingLevel: "[a=2 b=2]", fsm.DataLevel: "[b=2]"} {
		inCluster(t, level, func(c *cluster) {
			id := c.planForN2(model.HostWork{Packages: updatesOf("a", "b")})
			entry := model.PackageVersion{Package: "a", Version: "2"}
			c.must(fsm.OpWithhold, model.Withheld{PackageVersion: entry})
			late := patch.Approval{UpdateApproval: model.UpdateApproval{Run: id}, Versions: []string{"a=2", "b=2"}}
			c.must(fsm.OpRunApprove, fsm.RunApprove{Approval: late})
			c.must(fsm.OpAllow, fsm.Allow{PackageVersion: entry})
			c.wantApproved("later", want)
		})
	}
}
