package agent

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestRunOnce_ChoosesHost(t *testing.T) {
	none := all(breaks("once on n1"), breaks("once on n2"))
	checkCases(t, asIs, func(r *rig) string {
		r.must(r.turn.runOnce(r.ctx, onceCommand{Service: "db", Command: manifest.Unprepare, Image: "new"}))
		return r.turn.outcome.Body.(fsm.ServicePrepare).Note
	}, cases{
		"the first by name":     {asIs, "n1: ran unprepare of db"},
		"one with the new tree": {func(r *rig) { r.peer.Image = "new" }, "n2: ran unprepare of db"},
		"a healthy one":         {all(onNewTree, sick("db")), "n2: ran unprepare of db"},
		"one with the service":  {all(sick("db"), peerLacksDB), "n1: ran unprepare of db"},
		"none can run it":       {none, "unprepare is retried: db on n1: unprepare could not be run: no helper"},
	})
}

func TestAwaitPrepared_WhenToRequest(t *testing.T) {
	at := func(step model.PreparationStep, failure string) edit {
		return func(r *rig) {
			r.apply(fsm.OpServicePrepare, fsm.ServicePrepare{To: model.Preparation{Service: "db", Step: step, Failure: failure}})
		}
	}
	checkCases(t, asIs, func(r *rig) string {
		ctx, cancel := context.WithTimeout(r.ctx, 5*time.Second)
		defer cancel()
		waits := errors.Is(r.turn.awaitPrepared(ctx, "db", ""), context.DeadlineExceeded)
		return fmt.Sprintf("requested=%t waits=%t announced=%t", len(r.proposed) > 0, waits, r.wakes > 0)
	}, cases{
		"no quorum":               {breaks("propose"), "requested=true waits=false announced=false"},
		"prepare has just failed": {at(model.PreparationFailed, "died"), "requested=false waits=true announced=false"},
		"unprepare runs":          {at(model.PreparationUndoing, ""), "requested=false waits=true announced=true"},
		"unprepare is stuck":      {at(model.PreparationUndoing, "died"), "requested=true waits=true announced=true"},
	})
}
