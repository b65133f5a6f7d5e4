package patch

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

var anyPatch = model.HostRun{Patch: true, Reboot: model.RebootNever}

func updatesOf(names ...string) (all []model.PackageChange) {
	for _, name := range names {
		all = append(all, model.PackageChange{Name: name, From: "1", To: "2"})
	}
	return all
}

// turnOf starts a run, and takes n1 into the installation of w. It returns the command that would end the turn.
func (c *cluster) turnOf(order model.HostRun, w model.HostWork) fsm.TurnStep {
	c.t.Helper()
	c.ok(c.tryStart(c.t.Context(), order, nil, "eve"))
	c.claim()
	id := c.picture().Default().ID
	w.After.ID = "boot"
	c.must(fsm.OpTurnStep, fsm.TurnStep{ID: id, Member: "1", Attempt: 1, From: model.StepClaimed, To: model.StepLeaving})
	c.must(fsm.OpHostWork, fsm.HostWork{ID: id, Run: 1, Member: "1", Attempt: 1, Work: w})
	return fsm.TurnStep{ID: id, Member: "1", Attempt: 1, From: model.StepLeaving, To: model.StepDone}
}

func (c *cluster) failTurn(w model.HostWork) (id string) {
	c.t.Helper()
	end := c.turnOf(anyPatch, w)
	end.To = model.StepFailed
	c.must(fsm.OpTurnStep, end)
	c.move(model.PhaseFailed)
	return end.ID
}

func (c *cluster) wantEntries(want string) {
	c.t.Helper()
	if all, err := c.Withheld(); err != nil || fmt.Sprint(all) != want {
		c.t.Errorf("withheld: %v (%v), want %s", all, err, want)
	}
}

func TestFailure_WithholdsSuspects(t *testing.T) {
	added := model.PackageChange{Name: "new", To: "1"}
	for want, w := range map[string]model.HostWork{
		"[a=2 b=2]": {Packages: append(updatesOf("a", "b"), added)},
		"[a=2]":     {Packages: updatesOf("a", "a-doc"), Sources: map[string]string{"a-doc": "a"}},
		"[c=2]":     {Packages: updatesOf("a", "b"), Blame: &model.Blame{Packages: updatesOf("c")}},
		"[]":        {Packages: updatesOf("a", "b"), Blame: &model.Blame{}},
	} {
		inCluster(t, fsm.Level, func(c *cluster) {
			c.failTurn(w)
			c.wantEntries(want)
		})
	}
}

func TestRemoval_WithholdsPatchOfTurn(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("a")})
		c.must(fsm.OpMemberRemove, fsm.MemberRemove{ID: "1"})
		c.wantEntries("[a=2]")
	})
}

func TestFailure_KeepsOperatorsEntries(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "p0", Version: "2"}})
		var w model.HostWork
		for i := range patch.Limit + 5 {
			w.Packages = append(w.Packages, updatesOf(fmt.Sprint("p", i))...)
		}
		id := c.failTurn(w)
		if all, err := c.Withheld(); err != nil || len(all) != patch.Limit {
			t.Errorf("%d entries, %v", len(all), err)
		}
		c.refused(c.AllowRun(t.Context(), "other"), model.NotFound, "withholds no version")
		c.ok(c.AllowRun(t.Context(), id))
		c.wantEntries("[p0=2]")
	})
}

func TestLevel9_BarredVersionsStayOut(t *testing.T) {
	inCluster(t, 9, func(c *cluster) {
		c.failTurn(model.HostWork{Packages: updatesOf("failed", "passed-later")})
		c.failTurn(model.HostWork{Packages: updatesOf("stayed", "undone"), Undo: &model.HostUndo{Result: model.Undone, Reverted: []string{"undone"}}})
		c.must(fsm.OpTurnStep, c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("passed-later")}))
		c.finish()
		back := []model.PackageChange{{Name: "withdrawn", From: "2", To: "1"}}
		c.must(fsm.OpTurnStep, c.turnOf(model.HostRun{Patch: true, Undo: true}, model.HostWork{Packages: back}))
		c.finish()
		c.wantEntries("[withdrawn=2 undone=2 failed=2]")
		c.must(fsm.OpClusterLevel, fsm.ClusterLevel{Before: 9, Level: 10})
		c.wantEntries("[failed=2 undone=2 withdrawn=2]")
	})
}

func TestRunUndo_ReplacesRun(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		undo := func(id string) error {
			return c.tryStart(t.Context(), model.HostRun{Patch: true, Undo: true, UndoOf: id, Reboot: model.RebootIfNeeded}, nil, "eve")
		}
		c.refused(undo("other"), model.NotFound, "there is no run")
		c.refused(undo(c.failTurn(model.HostWork{})), model.Refused, "nothing to undo")
		end := c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("a", "b")})
		c.refused(undo(end.ID), model.Conflict, "n1 has its turn")
		c.wantEntries("[]")

		c.must(fsm.OpTurnStep, end)
		c.ok(undo(end.ID))
		runs := c.picture().Runs
		if len(runs) != 1 || len(runs[0].Members) != 1 || runs[0].Archive.Hosts.Reboot != model.RebootNever {
			t.Errorf("%d runs, of which the first is %+v", len(runs), runs[0])
		}
		c.wantEntries("[a=2 b=2]")
		c.refused(undo(runs[0].ID), model.Refused, "only a patch")
	})
}

func TestCalls_IllAfterTurn(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.must(fsm.OpTurnStep, c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("a"), Undo: &model.HostUndo{}}))
		report := func(id string, healthy bool) {
			m := model.Member{ID: id, Name: "n" + id, Services: []model.Instance{{Service: "db", Healthy: healthy}}}
			c.must(fsm.OpMemberReport, fsm.MemberReport{Member: m})
		}
		for want, id := range []string{"2", "1"} { // n2 has had no turn
			report(id, false)
			open := []model.Trouble{{Type: model.NoticeServiceUnhealthy, Service: "db", Hosts: []model.TroubledHost{{ID: id}}}}
			c.must(fsm.OpTroublesPut, fsm.TroublesPut{After: want, Open: open})
			if calls, err := c.Calls(time.Now()); err != nil || len(calls) != want {
				t.Errorf("with db ill on n%s: %v, %v", id, calls, err)
			}
		}
		report("1", true)
		if calls, err := c.Calls(time.Now()); err != nil || len(calls) > 0 {
			t.Errorf("after the recovery: %v, %v", calls, err)
		}
	})
}

func TestRunUndo_EndsTurnThatWaits(t *testing.T) {
	for stage, ends := range map[model.HostStage]bool{model.HostInstalling: true, model.HostRebooting: false} {
		inCluster(t, fsm.Level, func(c *cluster) {
			id := c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("a"), Stage: stage}).ID
			c.must(fsm.OpUpgradeWait, fsm.UpgradeWait{ID: id, Wait: model.Wait{For: "n1", Why: "n1 waits for the other hosts"}})
			err := c.tryStart(t.Context(), model.HostRun{Patch: true, Undo: true, UndoOf: id}, nil, "eve")
			if ended := c.picture().ByID(id) == nil; ended != ends {
				t.Errorf("in the stage %s, the patch has ended: %v (%v)", stage, ended, err)
			}
		})
	}
}

var forAll = scheduleFacts{others: []string{"1", "2", "3"}}

func TestSchedule_WaitsForHostThatIsIllAfterItsTurn(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.must(fsm.OpTurnStep, c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("a"), Undo: &model.HostUndo{}}))
		c.move(model.PhaseFailed)
		for _, healthy := range []bool{false, true} {
			p := c.picture()
			p.Members["1"] = model.Member{ID: "1", Services: []model.Instance{{Service: "db", Healthy: healthy}}}
			if goesOn := forAll.earlierPatch(p) == nil; goesOn != healthy {
				t.Errorf("db is healthy: %v; the schedule goes on: %v", healthy, goesOn)
			}
		}
	})
}

func TestCalls_LostFirstHost(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.failTurn(model.HostWork{Packages: updatesOf("a"), Stage: model.HostRebooting})
		p := c.picture()
		p.Default().Member("1").Boot = p.Members["1"].Boot
		for first, want := range map[string]string{"1": "theseus host list --on n1", "2": ""} {
			p.Default().Options.First = []string{first}
			var got string
			for _, call := range (facts{Picture: p, now: time.Now().Add(time.Hour)}).patching().Calls {
				got += call.Command
			}
			if waits := forAll.earlierPatch(p) != nil; got != want || waits != (want != "") {
				t.Errorf("with n%s first, the advice is %q; the schedule waits: %v", first, got, waits)
			}
		}
	})
}

func TestRunUndo_HoldsUpSchedule(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		end := c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("a"), Undo: &model.HostUndo{}})
		c.must(fsm.OpTurnStep, end)
		c.ok(c.tryStart(t.Context(), model.HostRun{Patch: true, Undo: true, UndoOf: end.ID}, []byte(`{"on": "n1"}`), "eve"))
		if forAll.earlierPatch(c.picture()) == nil {
			t.Error("a schedule would start beside the undo")
		}
	})
}
