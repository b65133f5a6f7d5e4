package services

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
)

func TestSpared_WithoutSafeToStop(t *testing.T) {
	checkCases(t, AsIs, func(r *Rig) string { return fmt.Sprint(len(turnOf(r).agent.Spared(r.Ctx, turnOf(r).Picture, r.Self))) }, Cases{
		"an unhealthy peer":            {PeerSick, "1"},
		"a member without the service": {PeerLacksDB, "0"},
	})
}

func TestVerdict_NoGraceWithoutRestart(t *testing.T) {
	checkCases(t, All(PeerSick, OnNewTree, func(r *Rig) { r.Up.Members[0].Step = model.StepDone }), func(r *Rig) string {
		began := time.Now()
		r.Must(turnOf(r).agent.awaitVerdict(r.Ctx, turnOf(r).Task))
		return fmt.Sprint(turnOf(r).Outcome.Body.(fsm.UpgradeSick).Member, " after ", time.Since(began))
	}, Cases{
		"no instance restarts": {AsIs, "n2 after 0s"},
		"one is starting":      {All(Sick("db"), func(r *Rig) { r.Services[0].Timeout = time.Minute }), "n2 after 5s"},
	})
}

func TestTidy_OutsideTurn(t *testing.T) {
	owes := func(r *Rig) {
		r.Must(r.Journals().WriteService("db", journal.Service{Turn: "t", Undrain: "old", AfterStart: true}))
	}
	stopped := func(r *Rig) {
		r.Must(journal.Write(r.Journals().HostPath(), journal.Host{Key: "t", Stopped: []string{"db"}}))
	}
	unused := func(r *Rig) { r.Services[0].Kept = "" }
	checkCases(t, All(Has("after-start"), Probed, func(r *Rig) { r.Services[0].Kept = "new" }), func(r *Rig) string {
		ctx, cancel := context.WithTimeout(r.Ctx, r.Poll/2)
		defer cancel()
		mon := turnOf(r).Monitor
		_ = mon.Run(ctx, turnOf(r).agent.Tidy) // polls once; the error is that of ctx
		instances, _ := mon.Instances()
		return r.Result(step.FailureOf(strings.Join(instances[0].Issues, "")))
	}, Cases{
		"owed commands":                 {owes, "after-start, undrain, ok"},
		"the host still owes its start": {All(owes, stopped), "ok"},
		"undrain fails":                 {All(owes, Fails("undrain")), "after-start, undrain, failure"},
		"in a maintenance":              {All(owes, InMaintenance("n1")), "ok"},
		"a staged tree":                 {All(unused, Staged), "ok"},
		"the old tree of another host":  {All(func(r *Rig) { r.Up.Members[1].Image, r.Services[0].Installed = "older", []string{"older"} }, Started), "prune, ok"},
		"an unused tree":                {unused, "prune, ok"},
		"an idle host reads no records": {Breaks("view"), "ok"},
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
	checkCases(t, Crashed, func(r *Rig) string {
		for {
			if s, err := turnOf(r).executor.Survey(r.Ctx, turnOf(r).Picture); err == nil {
				return fmt.Sprint(s.Healthy["n1"])
			}
			r.Must(sleep.OrErr(r.Ctx, time.Second))
		}
	}, Cases{
		"rolling":   {AsIs, "false"},
		"reverting": {InPhase(model.PhaseReverting), "true"},
		"failed":    {InPhase(model.PhaseFailed), "true"},
	})
}
