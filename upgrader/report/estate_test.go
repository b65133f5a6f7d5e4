package report

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/estate/hold"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func afterBake() ledger.Picture {
	p := estate(time.Now())
	p.Upgrade.Options = model.Options{First: []string{"a1"}, More: map[string]string{model.OptionBake: "1h"}}
	p.Upgrade.Bake = &model.Bake{Passed: time.Hour}
	return p
}

func TestWorking_AfterBake(t *testing.T) {
	p := afterBake()
	for passed, bakes := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		p.Upgrade.Bake.Passed = passed
		if _, state := working(p); (state == "the first hosts bake") != bakes {
			t.Errorf("after %s: %s", passed, state)
		}
	}
	p.Upgrade.Bake.Wait = &model.BakeWait{Cause: model.BakeApproval}
	if _, state := working(p); !strings.HasSuffix(state, "wait for an approval") {
		t.Errorf("without an approval: %s", state)
	}
}

func TestWaiting_AfterBakeHidesNoWait(t *testing.T) {
	p := afterBake()
	p.Holds.Blackouts = []hold.Blackout{{Blackout: model.Blackout{Name: "holidays", Until: "2999-01-01T00:00:00Z"}}}
	approval := model.BakeWait{Cause: model.BakeApproval, Why: "an approval"}
	for _, waits := range [][]model.BakeWait{{approval}, {{Member: "a1", Cause: model.BakeAlert}, approval}} {
		p.Upgrade.Bake.Wait = &waits[0]
		p.Upgrade.Bake.MoreWaits = waits[1:]
		w := Waiting(p)
		for _, want := range []string{"an approval", "holidays", "run approve u1", "--ignore blackout"} {
			if !strings.Contains(w.What+strings.Join(w.Choices, ";"), want) {
				t.Errorf("%+v lacks %q", w, want)
			}
		}
	}
}

func TestWaiting_BlackoutOutlastsBake(t *testing.T) {
	p := afterBake()
	p.Upgrade.Bake = &model.Bake{At: ledger.Stamp()}
	p.Holds.Blackouts = []hold.Blackout{{Blackout: model.Blackout{Name: "holidays", Until: "2999-01-01T00:00:00Z"}}}
	if w := Waiting(p); !strings.Contains(w.Then, "holidays") {
		t.Errorf("got %+v", w)
	}
}
