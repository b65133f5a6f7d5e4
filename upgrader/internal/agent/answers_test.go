package agent

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestInspect_RunsSafeToStop(t *testing.T) {
	checkCases(t, func(r *rig) { r.services[0].Threshold = 2 }, func(r *rig) string {
		answer, err := r.inspect(r.ctx, probeQuestion{Service: "db", Image: "new", Spare: true, Log: true})
		r.must(err)
		return fmt.Sprint(r.calls, answer.Needed, answer.Reason)
	}, cases{
		"safe":             {asIs, "[safe-to-stop]"},
		"needed":           {fails("safe-to-stop"), "[safe-to-stop safe-to-stop]safe-to-stop failed"},
		"unhealthy":        {all(probed, sick("db")), "[]refused; its log"},
		"already upgraded": {onNewTree, "[]"},
	})
}

func TestSpared_WithoutSafeToStop(t *testing.T) {
	checkCases(t, asIs, func(r *rig) string { return fmt.Sprint(len(r.Spared(r.ctx, r.turn.Picture, r.Self))) }, cases{
		"an unhealthy peer":            {peerSick, "1"},
		"a member without the service": {peerLacksDB, "0"},
	})
}

func TestVerdict_NoGraceWithoutRestart(t *testing.T) {
	checkCases(t, all(peerSick, onNewTree, func(r *rig) { r.up.Members[0].Step = model.StepDone }), func(r *rig) string {
		began := time.Now()
		r.must(r.awaitVerdict(r.ctx, r.turn.task))
		return fmt.Sprint(r.turn.outcome.Body.(fsm.UpgradeSick).Member, " after ", time.Since(began))
	}, cases{
		"no instance restarts": {asIs, "n2 after 0s"},
		"one is starting":      {all(sick("db"), func(r *rig) { r.services[0].Timeout = time.Minute }), "n2 after 5s"},
	})
}
