package drive

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

type leading struct{ fakePeers }

func (leading) Leading() bool { return true }

// The watch over a bake records its own key. With another, it and the driver would overwrite each other without end.
func TestWaitKey_HeldRun(t *testing.T) {
	d := newDriver(leading{})
	up := &model.Upgrade{Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}, Bake: &model.Bake{},
		Options: model.Options{First: []string{"n1"}},
		Members: []model.Progress{{ID: "n1", Step: model.StepDone}, {ID: "n2", Step: model.StepWaiting}}}
	p := ledger.Picture{Runs: []*model.Upgrade{up}, Holds: lease.HoldRecord{Sources: []lease.AlertSource{{Seen: lease.AlertsSeen{Error: "refused"}}}}}
	if got := d.waitKey(p, p.Default()); got != rollout.WaitKey(up, true) {
		t.Errorf("in the bake: %q", got)
	}
	up.Bake.Over = true
	if got := d.waitKey(p, p.Default()); got != rollout.Yielding {
		t.Errorf("after the bake: %q", got)
	}
}
