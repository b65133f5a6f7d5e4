package monitor

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
)

func checkCases(t *testing.T, base Edit, do func(*Rig) string, each Cases) {
	CheckCases(t, All(monitorSetUp, base), do, each)
}

func monitorSetUp(r *Rig) {
	mon := New(r.Config)
	r.Probe = func(service string) error {
		_, err := mon.Probe(r.Ctx, service)
		return err
	}
	r.Part = mon
}

func monitorOf(r *Rig) *Monitor { return r.Part.(*Monitor) }

func noTidy(context.Context, host.Service) error { return nil }

func TestReport_ChangesOnlyWithHealth(t *testing.T) {
	again := func(e Edit) Edit { return All(Probed, e, func(r *Rig) { r.Wakes = 0 }, Probed) }
	slow := Probes(host.Probe{Reason: "slow"})
	checkCases(t, AsIs, func(r *Rig) string {
		listed, err := monitorOf(r).answerList(r.Ctx, nil)
		r.Must(err)
		return fmt.Sprintf("reported=%s listed=%s wakes=%d", monitorOf(r).Reported(nil)[0].Reason, listed.([]model.Instance)[0].Reason, r.Wakes)
	}, Cases{
		"stays healthy":     {again(AsIs), "reported= listed= wakes=0"},
		"becomes unhealthy": {again(slow), "reported=slow listed=slow wakes=1"},
		"recovers":          {All(slow, again(Probes(host.Probe{}))), "reported= listed= wakes=1"},
		"another reason":    {All(Sick("db"), again(slow)), "reported=refused listed=slow wakes=0"},
		"another tree":      {All(Sick("db"), again(All(slow, OnNewTree))), "reported=slow listed=slow wakes=1"},
		"expired":           {All(again(AsIs), func(*Rig) { time.Sleep(time.Minute) }), "reported=" + unknown + " listed=" + unknown + " wakes=0"},
	})
}

func TestReport_Details(t *testing.T) {
	deb := func(r *Rig) { r.Services[0].DebVersion = "1.0.0-1" }
	checkCases(t, AsIs, func(r *Rig) string {
		Probed(r)
		in := monitorOf(r).Reported(nil)[0]
		return in.DebVersion + in.Cluster + strings.Join(in.Issues, "")
	}, Cases{
		"a Debian version":              {deb, "1.0.0-1"},
		"the protocol level is unknown": {All(deb, Breaks("view")), ""},
		"a cluster":                     {Probes(host.Probe{Cluster: "east"}), "east"},
		"a cluster while down":          {All(Probes(host.Probe{Cluster: "east"}), Probed, Sick("db")), "east"},
		"a cluster at an unknown level": {All(Probes(host.Probe{Cluster: "east"}), Breaks("view")), ""},
		"a stale process":               {Probes(host.Probe{Stale: "pid 7"}), "pid 7: restart it"},
	})
}

func TestPoll_Interval(t *testing.T) {
	poll := func(r *Rig) { r.Must(monitorOf(r).poll(r.Ctx, noTidy)); synctest.Wait() }
	wait := func(d time.Duration) Edit { return func(*Rig) { time.Sleep(d) } }
	checkCases(t, All(poll, Sick("db")), func(r *Rig) string {
		r.Wakes = 0
		poll(r)
		in := model.Member{Services: monitorOf(r).Reported(r.Self.Services)}.Instance("db")
		return fmt.Sprint("listed=", in != nil, " wakes=", r.Wakes)
	}, Cases{
		"too early for a probe":            {wait(2 * time.Second), "listed=true wakes=0"},
		"the third poll is a little early": {wait(2900 * time.Millisecond), "listed=true wakes=1"},
		"a staged upgrade":                 {All(Staged, wait(time.Second)), "listed=true wakes=0"},
		"a running upgrade":                {All(Started, wait(time.Second)), "listed=true wakes=1"},
		"the last probe has expired":       {wait(time.Minute), "listed=true wakes=2"},
		"released":                         {func(r *Rig) { r.Services = nil }, "listed=false wakes=1"},
	})
}

func TestOnTrial_FromOwnProbation(t *testing.T) {
	probation := func(r *Rig) { r.Up.Members[0].Step = model.StepProbation }
	skippedFrom := func(image string) Edit {
		return func(r *Rig) { r.Up.Members[0].Step, r.Up.Members[0].Image = model.StepSkipped, image }
	}
	checkCases(t, AsIs, func(r *Rig) string { return monitorOf(r).onTrial(r.Up, "db") }, Cases{
		"skipped after a failed start": {skippedFrom("old"), "new"},
		"skipped from the beginning":   {skippedFrom("new"), ""},
		"before it":                    {AsIs, ""},
		"during it":                    {probation, "new"},
		"in a rollback":                {All(probation, InPhase(model.PhaseReverting)), ""},
	})
}

func TestProbe_CountsOnlyRealCrashes(t *testing.T) {
	starts := func(reason string, processes ...string) Edit {
		return func(r *Rig) {
			for _, p := range processes {
				All(Probes(host.Probe{Process: p, Reason: reason}), Probed)(r)
			}
		}
	}
	companion := func(r *Rig) {
		monitorOf(r).instance("db").onTrial, r.Probes["db"] = "old", host.Probe{Reason: "refused", Companions: unit.Trouble{Failed: "a failed"}}
	}
	checkCases(t, AsIs, func(r *Rig) string {
		got, err := monitorOf(r).Probe(r.Ctx, "db")
		r.Must(err)
		return fmt.Sprint(got.Crashed)
	}, Cases{
		"a death":                           {Crashed, "true"},
		"a death during a switch":           {All(Crashed, Switching), "false"},
		"restarts before its first health":  {starts("refused", "1", "2", "3", "4"), "false"},
		"restarts after it":                 {All(starts("", "1"), starts("refused", "2", "3", "4")), "true"},
		"one restart after many probes":     {starts("", "1", "1", "1", "1", "2"), "false"},
		"a companion fails while it starts": {companion, "false"},
	})
}

func TestProbe_CompanionGetsFailureThreshold(t *testing.T) {
	failed := Probes(host.Probe{Companions: unit.Trouble{Failed: "a failed"}})
	checkCases(t, All(failed, func(r *Rig) { monitorOf(r).instance("db").onTrial, r.Services[0].Threshold = "old", 2 }), func(r *Rig) string {
		Probed(r)
		return fmt.Sprint(monitorOf(r).Reported(nil)[0].Healthy)
	}, Cases{"it stays down": {AsIs, "false"}, "it recovers": {After(time.Second, Probes(host.Probe{})), "true"}})
}

func TestInspect_RunsSafeToStop(t *testing.T) {
	checkCases(t, func(r *Rig) { r.Services[0].Threshold = 2 }, func(r *Rig) string {
		answer, err := monitorOf(r).inspect(r.Ctx, ProbeQuestion{Service: "db", Image: "new", Spare: true, Log: true})
		r.Must(err)
		return fmt.Sprint(r.Calls, answer.Needed, answer.Reason, answer.Fault.Quoted())
	}, Cases{
		"safe":             {AsIs, "[safe-to-stop]"},
		"needed":           {Fails("safe-to-stop"), "[safe-to-stop safe-to-stop]safe-to-stop failed"},
		"unhealthy":        {All(Probed, Sick("db")), "[]refused; the log of db ends with \"x\""},
		"already upgraded": {OnNewTree, "[]"},
	})
}

// frozenCluster has only members that never answer.
type frozenCluster struct{ local.Cluster }

func (frozenCluster) Call(ctx context.Context, _, _ string, _, _ any) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestCallHost_MemberFreezes(t *testing.T) {
	checkCases(t, AsIs, func(r *Rig) string {
		mon := monitorOf(r)
		mon.Cluster = frozenCluster{mon.Cluster}
		return fmt.Sprint(mon.CallHost(r.Ctx, "n2", time.Hour, pathProbe, nil, nil))
	}, Cases{"during the call": {AsIs, "it has stopped answering"}})
}
