package hosts

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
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
		wantApproved := func(run, want string) {
			t.Helper()
			all, err := c.records.View().Approved(run, &approving.Name)
			if got := fmt.Sprint(slices.Sorted(maps.Keys(all))); err != nil || got != want {
				t.Errorf("for the run %s: got %s, want %s: %v", run, got, want, err)
			}
		}
		c.must(fsm.OpHostWork, fsm.HostWork{ID: id, Run: 1, Member: "2", Work: model.HostWork{Packages: updatesOf("a", "b")}})
		c.refused(approve("x"), model.Conflict, "still downloading")
		c.move(model.PhaseRolling)
		both, err := c.ApprovalList(id)
		c.ok(err)
		c.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "b"}})
		c.refused(approve(both.Digest), model.Conflict, "has changed")
		c.refused(approve(""), model.Malformed, "digest")
		wantApproved(id, "[]")

		one, err := c.ApprovalList(id)
		c.ok(err)
		c.ok(approve(one.Digest))
		wantApproved("later", "[a=2]")
		c.ok(c.RemoveSchedule(t.Context(), "eve"))
		wantApproved("later", "[]")
		wantApproved(id, "[a=2]")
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
