package drive

import (
	"context"
	"errors"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// refusingPeers refuses every leadership transfer from n1.
type refusingPeers struct {
	fakePeers
	leads bool // whether n1 leads
	asked int
}

func (u *refusingPeers) Leading() bool { return u.leads }

func (u *refusingPeers) HandOver(context.Context, string) error {
	u.asked++
	return errors.New("n2 does not take over")
}

// Without an upgrade, no new wait resets the count of hand-over attempts, so each new term as leader must
// reset it.
func TestHandOver_AttemptLimitResetsEachTerm(t *testing.T) {
	o := &refusingPeers{fakePeers: fakePeers{health: map[string]peer.Health{"n2": {}}}}
	d := newDriver(o)
	d.Self.Version = "1.0.0"
	p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0", Level: fsm.Level, Floor: "1.1.0"},
		Members: map[string]model.Member{"n1": {ID: "n1", Version: "1.0.0"}, "n2": {ID: "n2", Version: "1.1.0"}}}
	for term := 1; term <= 2; term++ {
		for _, o.leads = range []bool{false, true, true, true, true, true} {
			acted, err := d.Drive(t.Context(), p)
			if acted != (err != nil) {
				t.Errorf("Drive = %v, %v", acted, err)
			}
		}
		if o.asked != term*rollout.Attempts {
			t.Errorf("in term %d it has tried to hand over %d times in all", term, o.asked)
		}
	}
}
