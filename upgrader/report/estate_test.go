package report

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func afterBake() ledger.Picture {
	p := estate(time.Now())
	p.Default().Options = model.Options{First: []string{"a1"}, More: map[string]string{model.OptionBake: "1h"}}
	p.Default().Bake = &model.Bake{Passed: time.Hour}
	return p
}

func TestWorking_AfterBake(t *testing.T) {
	p := afterBake()
	for passed, bakes := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		p.Default().Bake.Passed = passed
		if _, state := working(p, p.Default(), ""); (state == "the first hosts bake") != bakes {
			t.Errorf("after %s: %s", passed, state)
		}
	}
	p.Default().Bake.Wait = &model.BakeWait{Cause: model.BakeApproval}
	if _, state := working(p, p.Default(), ""); !strings.HasSuffix(state, "wait for an approval") {
		t.Errorf("without an approval: %s", state)
	}
}

func TestWaiting_AfterBakeHidesNoWait(t *testing.T) {
	p := afterBake()
	p.Holds.Blackouts = []lease.Blackout{{Blackout: model.Blackout{Name: "holidays", Until: "2999-01-01T00:00:00Z"}}}
	approval := model.BakeWait{Cause: model.BakeApproval, Why: "an approval"}
	for _, waits := range [][]model.BakeWait{{approval}, {{Member: "a1", Cause: model.BakeAlert}, approval}} {
		p.Default().Bake.Wait = &waits[0]
		p.Default().Bake.MoreWaits = waits[1:]
		w := Waiting(p, p.Default())
		for _, want := range []string{"an approval", "holidays", "run approve u1", "--ignore blackout"} {
			if !strings.Contains(w.What+strings.Join(w.Choices, ";"), want) {
				t.Errorf("%+v lacks %q", w, want)
			}
		}
	}
}

func TestWaiting_BlackoutOutlastsBake(t *testing.T) {
	p := afterBake()
	p.Default().Bake = &model.Bake{At: ledger.Stamp()}
	p.Holds.Blackouts = []lease.Blackout{{Blackout: model.Blackout{Name: "holidays", Until: "2999-01-01T00:00:00Z"}}}
	if w := Waiting(p, p.Default()); !strings.Contains(w.Then, "holidays") {
		t.Errorf("got %+v", w)
	}
}

func TestWaiting_StartNamesBlackout(t *testing.T) {
	const named = "the end of the blackout holidays"
	afterRollback := func(p *ledger.Picture) {
		p.Default().Phase, p.Default().Back = model.PhaseFailed, model.BackDone
		p.Default().Members = []model.Progress{{ID: "a", Step: model.StepReverted, Attempt: 2, Image: "old"}}
		p.Default().Options.Ignore = []string{model.IgnoreBlackout} // a new start does not inherit it
	}
	scheduled := func(at string, ignore ...string) func(*ledger.Picture) {
		return func(p *ledger.Picture) {
			p.Default().Schedule = &model.Schedule{At: at, Options: model.Options{Ignore: ignore}}
		}
	}
	for name, c := range map[string]struct {
		change func(*ledger.Picture)
		choice string
		named  bool
	}{
		"staged":      {func(*ledger.Picture) {}, "theseus system upgrade start --ignore blackout:", true},
		"rolled back": {afterRollback, "theseus system upgrade start --ignore blackout:", true},
		"bad build": {func(p *ledger.Picture) {
			afterRollback(p)
			p.Cluster.Failed = map[string]string{"new": "it died"}
		}, "theseus system upgrade start --force --ignore blackout:", true},
		"other hosts": {func(p *ledger.Picture) { p.Holds.Blackouts[0].On = "n9" },
			"theseus system upgrade start", false},
		"scheduled in it":     {scheduled("2998-01-01T00:00:00Z"), "wait", true},
		"scheduled after it":  {scheduled("2999-02-01T00:00:00Z"), "wait", false},
		"scheduled, accepted": {scheduled("2998-01-01T00:00:00Z", model.IgnoreBlackout), "wait", false},
	} {
		p := ledger.Picture{
			Members: map[string]model.Member{"a": {ID: "a", Name: "n1", Platform: "linux/amd64", Image: "old"}},
			Runs: []*model.Upgrade{{Phase: model.PhaseStaged,
				Archive: model.Archive{Images: map[string]string{"linux/amd64": "new"}}}},
		}
		p.Holds.Blackouts = []lease.Blackout{{Blackout: model.Blackout{Name: "holidays", Until: "2999-01-01T00:00:00Z"}}}
		c.change(&p)
		if w := Waiting(p, p.Default()); strings.Contains(w.What, named) != c.named || !strings.HasPrefix(w.Choices[0], c.choice) {
			t.Errorf("%s: got %+v", name, w)
		}
	}
}
