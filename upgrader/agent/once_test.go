package agent

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestRunOnce_ChoosesHost(t *testing.T) {
	none := rig.All(rig.Breaks("once on n1"), rig.Breaks("once on n2"))
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		r.Must(outageOf(r).runOnce(r.Ctx, onceCommand{Service: "db", Command: manifest.Unprepare, Image: "new"}))
		return outageOf(r).Outcome.Body.(fsm.ServicePrepare).Note
	}, rig.Cases{
		"the first by name":     {rig.AsIs, "n1: ran unprepare of db"},
		"one with the new tree": {func(r *rig.Rig) { r.Peer.Image = "new" }, "n2: ran unprepare of db"},
		"a healthy one":         {rig.All(rig.OnNewTree, rig.Sick("db")), "n2: ran unprepare of db"},
		"one with the service":  {rig.All(rig.Sick("db"), rig.PeerLacksDB), "n1: ran unprepare of db"},
		"none can run it":       {none, "unprepare is retried: db on n1: unprepare could not be run: no helper"},
	})
}

func TestAwaitPrepared_WhenToRequest(t *testing.T) {
	at := func(step model.PreparationStep, failure string) rig.Edit {
		return func(r *rig.Rig) {
			r.Apply(fsm.OpServicePrepare, fsm.ServicePrepare{To: model.Preparation{Service: "db", Step: step, Failure: failure}})
		}
	}
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		ctx, cancel := context.WithTimeout(r.Ctx, 5*time.Second)
		defer cancel()
		waits := errors.Is(outageOf(r).AwaitPrepared(ctx, "db", ""), context.DeadlineExceeded)
		return fmt.Sprintf("requested=%t waits=%t announced=%t", len(r.Proposed) > 0, waits, r.Wakes > 0)
	}, rig.Cases{
		"no quorum":               {rig.Breaks("propose"), "requested=true waits=false announced=false"},
		"prepare has just failed": {at(model.PreparationFailed, "died"), "requested=false waits=true announced=false"},
		"unprepare runs":          {at(model.PreparationUndoing, ""), "requested=false waits=true announced=true"},
		"unprepare is stuck":      {at(model.PreparationUndoing, "died"), "requested=true waits=true announced=true"},
	})
}
