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

func TestHostCheck_AsksOnlyUsableHost(t *testing.T) {
	checkCases(t, fails("safe-to-stop"), func(r *rig) (names string) {
		for _, f := range r.askHostCheck(r.ctx, r.Self, model.HostRun{}, r.surveyAll(r.ctx, r.members)) {
			names += f.Name
		}
		return names
	}, cases{"usable": {asIs, "safe-to-stop"}, "no helper": {breaks(pathHostCheck), "helper"}, "an unhealthy peer": {peerSick, ""}})
}

func TestPlanHosts_AsksForRanks(t *testing.T) {
	ranked := func(r *rig) { r.Self.Services[0].Commands = []string{"rank"} }
	checkCases(t, all(patches, func(r *rig) { r.up.Members = r.up.Members[:1] }), func(r *rig) string {
		plan := r.PlanHosts(r.ctx, r.turn.Picture)
		return fmt.Sprint(r.calls, len(plan.Hosts))
	}, cases{
		"no rank command": {asIs, "[/host/plan] 1"},
		"a rank command":  {ranked, "[/host/plan /host/ranks] 1"},
		"the plan fails":  {all(ranked, breaks(pathHostPlan)), "[/host/plan] 0"},
	})
}
