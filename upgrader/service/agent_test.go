package service

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

func TestSpared_WithoutSafeToStop(t *testing.T) {
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		return fmt.Sprint(len(turnOf(r).agent.Spared(r.Ctx, turnOf(r).Picture, r.Self)))
	}, rig.Cases{
		"an unhealthy peer":            {rig.PeerSick, "1"},
		"a member without the service": {rig.PeerLacksDB, "0"},
	})
}

func TestVerdict_NoGraceWithoutRestart(t *testing.T) {
	checkCases(t, rig.All(rig.PeerSick, rig.OnNewTree, func(r *rig.Rig) { r.Up.Members[0].Step = model.StepDone }), func(r *rig.Rig) string {
		began := time.Now()
		r.Must(turnOf(r).agent.awaitVerdict(r.Ctx, turnOf(r).Task))
		return fmt.Sprint(turnOf(r).Outcome.Body.(fsm.UpgradeSick).Member, " after ", time.Since(began))
	}, rig.Cases{
		"no instance restarts": {rig.AsIs, "n2 after 0s"},
		"one is starting":      {rig.All(rig.Sick("db"), func(r *rig.Rig) { r.Services[0].Timeout = time.Minute }), "n2 after 5s"},
	})
}

func TestTidy_OutsideTurn(t *testing.T) {
	owes := func(r *rig.Rig) {
		r.Must(r.Journals().WriteService("db", journal.Service{Turn: "t", Undrain: "old", AfterStart: true}))
	}
	stopped := func(r *rig.Rig) {
		r.Must(journal.Write(r.Journals().HostPath(), journal.Host{Key: "t", Stopped: []string{"db"}}))
	}
	unused := func(r *rig.Rig) { r.Services[0].Kept = "" }
	checkCases(t, rig.All(rig.Has("after-start"), rig.Probed, func(r *rig.Rig) { r.Services[0].Kept = "new" }), func(r *rig.Rig) string {
		ctx, cancel := context.WithTimeout(r.Ctx, r.Poll/2)
		defer cancel()
		mon := turnOf(r).Monitor
		_ = mon.Run(ctx, turnOf(r).agent.Tidy) // polls once; the error is that of ctx
		instances, _ := mon.Instances()
		return r.Result(step.FailureOf(strings.Join(instances[0].Issues, "")))
	}, rig.Cases{
		"owed commands":                 {owes, "after-start, undrain, ok"},
		"the host still owes its start": {rig.All(owes, stopped), "ok"},
		"undrain fails":                 {rig.All(owes, rig.Fails("undrain")), "after-start, undrain, failure"},
		"in a maintenance":              {rig.All(owes, rig.InMaintenance("n1")), "ok"},
		"a staged tree":                 {rig.All(unused, rig.Staged), "ok"},
		"the old tree of another host":  {rig.All(func(r *rig.Rig) { r.Up.Members[1].Image, r.Services[0].Installed = "older", []string{"older"} }, rig.Started), "prune, ok"},
		"an unused tree":                {unused, "prune, ok"},
		"an idle host reads no records": {rig.Breaks("view"), "ok"},
	})
}

func TestFailure_BlamesRightHost(t *testing.T) {
	starting, sick, crashed := suspect{host: "starting", pending: true}, suspect{host: "sick"}, suspect{host: "crashed", crashed: true}
	for _, c := range []struct {
		suspects []suspect
		excused  bool
		want     string
	}{
		{[]suspect{starting}, false, ""},
		{[]suspect{starting, sick}, true, ""},
		{[]suspect{starting, sick}, false, "sick"},
		{[]suspect{starting, sick, crashed}, true, "crashed"},
	} {
		if got, _ := culprit(c.suspects, func(model.Progress) bool { return c.excused }); got.host != c.want {
			t.Errorf("%+v: got %q", c, got.host)
		}
	}
}

func TestSurvey_CrashedInstanceServesInRevert(t *testing.T) {
	checkCases(t, rig.Crashed, func(r *rig.Rig) string {
		for {
			if s, err := turnOf(r).executor.Survey(r.Ctx, turnOf(r).Picture, turnOf(r).Picture.Default()); err == nil {
				return fmt.Sprint(s.Healthy["n1"])
			}
			r.Must(sleep.OrErr(r.Ctx, time.Second))
		}
	}, rig.Cases{
		"rolling":   {rig.AsIs, "false"},
		"reverting": {rig.InPhase(model.PhaseReverting), "true"},
		"failed":    {rig.InPhase(model.PhaseFailed), "true"},
	})
}
