package report

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// estate has two clusters of db: a1 to a3 and b1 to b3. a1 has been patched in a minute.
func estate(now time.Time) ledger.Picture {
	up := &model.Upgrade{ID: "u1", Runs: 1, Phase: model.PhaseRolling,
		Options: model.Options{More: map[string]string{model.OptionParallel: "6"}},
		Archive: model.Archive{Hosts: &model.HostRun{Patch: true, Reboot: model.RebootNever}}}
	p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: map[string]model.Member{}}
	for _, id := range strings.Fields("a1 a2 a3 b1 b2 b3") {
		in := model.Instance{Service: "db", Cluster: id[:1], Healthy: true, Leader: id[1] == '3'}
		p.Members[id] = model.Member{ID: id, Name: id, Services: []model.Instance{in}}
		up.Members = append(up.Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	up.Members[0] = model.Progress{ID: "a1", Step: model.StepDone, Claimed: model.Stamp(now.Add(-time.Minute)), Settled: model.Stamp(now)}
	return p
}

func TestEndOfDispatch_SlowestCluster(t *testing.T) {
	now := time.Now()
	p := estate(now)
	for parallel, want := range map[string]time.Duration{"6": 3 * time.Minute, "1": 5 * time.Minute} {
		p.Default().Options.More[model.OptionParallel] = parallel
		if got := EndOfDispatch(p, p.Default(), now); got != stampOf(now.Add(want)) {
			t.Errorf("parallel %s: got %q, want %s from %s", parallel, got, want, now)
		}
	}
}

func TestFigures_BakeAndWindowAreNotStuck(t *testing.T) {
	later := time.Now().UTC().AddDate(0, 0, 3).Format("Mon") + " 02:00-03:00"
	for want, options := range map[model.RunState]model.Options{
		model.RunBlocked: {},
		model.RunWaiting: {Window: later},
		model.RunBaking:  {First: []string{"a1"}, More: map[string]string{model.OptionFirst: "a1"}},
	} {
		p := estate(time.Now())
		p.Default().Options = options
		p.Maintenances = []model.Maintenance{{Member: "b1"}}
		if got := FiguresOf(p).Runs[0]; got.State != want || got.Stuck != (want == model.RunBlocked) {
			t.Errorf("%s: got %+v", want, got)
		}
	}
}

func TestFailureBehindNewerRun(t *testing.T) {
	p := estate(time.Now())
	p.Default().Phase = model.PhaseFailed
	p.Default().Members[1] = model.Progress{ID: "a2", Step: model.StepFailed, Reason: "it died"}
	newer := estate(time.Now()).Default()
	newer.ID = "u2"
	p.Runs = slices.Insert(p.Runs, 0, newer)
	if got := Issues(p, p.Default()); !strings.Contains(strings.Join(got, ""), "it died") {
		t.Errorf("issues: %q", got)
	}
	if got := Budgets(p, nil); got[0].Spare != 0 || got[1].Spare != 1 || !slices.Equal(got[1].Leaders, []string{"b3"}) {
		t.Errorf("budgets: %+v", got)
	}
	if got := Budgets(p, map[string]bool{"b3": true})[1]; got.Spare != 0 || got.Leaders != nil {
		t.Errorf("with a silent leader: %+v", got)
	}
}

func TestRuns_Undone(t *testing.T) {
	for result, want := range map[model.UndoResult]bool{model.Undone: true, model.UndoFailed: false, "": false} {
		p := estate(time.Now())
		p.Default().Phase = model.PhaseFailed
		for i, result := range []model.UndoResult{model.Undone, result} {
			p.Default().Members[i].Step = model.StepFailed
			p.Default().Members[i].Host = &model.HostWork{Undo: &model.HostUndo{Result: result}}
		}
		if got := Runs(p, nil)[0]; got.Undone != want || got.State != "failed" {
			t.Errorf("%q: got %+v", result, got)
		}
	}
}
