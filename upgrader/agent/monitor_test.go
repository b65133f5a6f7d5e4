package agent

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/node"
)

func checkMonitor(t *testing.T, base rig.Edit, do func(*rig.Rig) string, each rig.Cases) {
	rig.CheckCases(t, rig.All(monitorSetUp, base), do, each)
}

func monitorSetUp(r *rig.Rig) {
	mon := New(r.Config)
	r.Probe = func(service string) error {
		_, err := mon.Probe(r.Ctx, service)
		return err
	}
	r.Part = mon
}

func monitorOf(r *rig.Rig) *Monitor { return r.Part.(*Monitor) }

func noTidy(context.Context, host.Service) error { return nil }

func TestReport_ChangesOnlyWithHealth(t *testing.T) {
	again := func(e rig.Edit) rig.Edit { return rig.All(rig.Probed, e, func(r *rig.Rig) { r.Wakes = 0 }, rig.Probed) }
	slow := rig.Probes(host.Probe{Reason: "slow"})
	checkMonitor(t, rig.AsIs, func(r *rig.Rig) string {
		listed, err := monitorOf(r).answerList(r.Ctx, nil)
		r.Must(err)
		return fmt.Sprintf("reported=%s listed=%s wakes=%d", monitorOf(r).Reported(nil)[0].Reason, listed.([]model.Instance)[0].Reason, r.Wakes)
	}, rig.Cases{
		"stays healthy":     {again(rig.AsIs), "reported= listed= wakes=0"},
		"becomes unhealthy": {again(slow), "reported=slow listed=slow wakes=1"},
		"recovers":          {rig.All(slow, again(rig.Probes(host.Probe{}))), "reported= listed= wakes=1"},
		"another reason":    {rig.All(rig.Sick("db"), again(slow)), "reported=refused listed=slow wakes=0"},
		"another tree":      {rig.All(rig.Sick("db"), again(rig.All(slow, rig.OnNewTree))), "reported=slow listed=slow wakes=1"},
		"expired":           {rig.All(again(rig.AsIs), func(*rig.Rig) { time.Sleep(time.Minute) }), "reported=" + unknown + " listed=" + unknown + " wakes=0"},
	})
}

func TestReport_Details(t *testing.T) {
	deb := func(r *rig.Rig) { r.Services[0].DebVersion = "1.0.0-1" }
	checkMonitor(t, rig.AsIs, func(r *rig.Rig) string {
		rig.Probed(r)
		in := monitorOf(r).Reported(nil)[0]
		return in.DebVersion + in.Cluster + strings.Join(in.Issues, "")
	}, rig.Cases{
		"a Debian version":          {deb, "1.0.0-1"},
		"a cluster":                 {rig.Probes(host.Probe{Cluster: "east"}), "east"},
		"a cluster while down":      {rig.All(rig.Probes(host.Probe{Cluster: "east"}), rig.Probed, rig.Sick("db")), "east"},
		"a cluster without records": {rig.All(rig.Probes(host.Probe{Cluster: "east"}), rig.Breaks("view")), "east"}, // every level in service has the field
		"a stale process":           {rig.Probes(host.Probe{Stale: "pid 7"}), "pid 7: restart it"},
	})
}

func TestPoll_Interval(t *testing.T) {
	poll := func(r *rig.Rig) { r.Must(monitorOf(r).poll(r.Ctx, noTidy)); synctest.Wait() }
	wait := func(d time.Duration) rig.Edit { return func(*rig.Rig) { time.Sleep(d) } }
	checkMonitor(t, rig.All(poll, rig.Sick("db")), func(r *rig.Rig) string {
		r.Wakes = 0
		poll(r)
		in := model.Member{Services: monitorOf(r).Reported(r.Self.Services)}.Instance("db")
		return fmt.Sprint("listed=", in != nil, " wakes=", r.Wakes)
	}, rig.Cases{
		"too early for a probe":            {wait(2 * time.Second), "listed=true wakes=0"},
		"the third poll is a little early": {wait(2900 * time.Millisecond), "listed=true wakes=1"},
		"a staged upgrade":                 {rig.All(rig.Staged, wait(time.Second)), "listed=true wakes=0"},
		"a running upgrade":                {rig.All(rig.Started, wait(time.Second)), "listed=true wakes=1"},
		"the last probe has expired":       {wait(time.Minute), "listed=true wakes=2"},
		"released":                         {func(r *rig.Rig) { r.Services = nil }, "listed=false wakes=1"},
	})
}

func TestOnTrial_FromOwnProbation(t *testing.T) {
	probation := func(r *rig.Rig) { r.Up.Members[0].Step = model.StepProbation }
	skippedFrom := func(image string) rig.Edit {
		return func(r *rig.Rig) { r.Up.Members[0].Step, r.Up.Members[0].Image = model.StepSkipped, image }
	}
	checkMonitor(t, rig.AsIs, func(r *rig.Rig) string { return monitorOf(r).onTrial(r.Up, "db") }, rig.Cases{
		"skipped after a failed start": {skippedFrom("old"), "new"},
		"skipped from the beginning":   {skippedFrom("new"), ""},
		"before it":                    {rig.AsIs, ""},
		"during it":                    {probation, "new"},
		"in a rollback":                {rig.All(probation, rig.InPhase(model.PhaseReverting)), ""},
	})
}

func TestProbe_CountsOnlyRealCrashes(t *testing.T) {
	starts := func(reason string, processes ...string) rig.Edit {
		return func(r *rig.Rig) {
			for _, p := range processes {
				rig.All(rig.Probes(host.Probe{Process: p, Reason: reason}), rig.Probed)(r)
			}
		}
	}
	companion := func(r *rig.Rig) {
		monitorOf(r).instance("db").onTrial, r.Probes["db"] = "old", host.Probe{Reason: "refused", Companions: unit.Trouble{Failed: "a failed"}}
	}
	checkMonitor(t, rig.AsIs, func(r *rig.Rig) string {
		got, err := monitorOf(r).Probe(r.Ctx, "db")
		r.Must(err)
		return fmt.Sprint(got.Crashed)
	}, rig.Cases{
		"a death":                           {rig.Crashed, "true"},
		"a death during a switch":           {rig.All(rig.Crashed, rig.Switching), "false"},
		"restarts before its first health":  {starts("refused", "1", "2", "3", "4"), "false"},
		"restarts after it":                 {rig.All(starts("", "1"), starts("refused", "2", "3", "4")), "true"},
		"one restart after many probes":     {starts("", "1", "1", "1", "1", "2"), "false"},
		"a companion fails while it starts": {companion, "false"},
	})
}

func TestProbe_CompanionGetsFailureThreshold(t *testing.T) {
	failed := rig.Probes(host.Probe{Companions: unit.Trouble{Failed: "a failed"}})
	checkMonitor(t, rig.All(failed, func(r *rig.Rig) { monitorOf(r).instance("db").onTrial, r.Services[0].Threshold = "old", 2 }), func(r *rig.Rig) string {
		rig.Probed(r)
		return fmt.Sprint(monitorOf(r).Reported(nil)[0].Healthy)
	}, rig.Cases{"it stays down": {rig.AsIs, "false"}, "it recovers": {rig.After(time.Second, rig.Probes(host.Probe{})), "true"}})
}

func TestInspect_RunsSafeToStop(t *testing.T) {
	checkMonitor(t, func(r *rig.Rig) { r.Services[0].Threshold = 2 }, func(r *rig.Rig) string {
		answer, err := monitorOf(r).inspect(r.Ctx, ProbeQuestion{Service: "db", Image: "new", Spare: true, Log: true})
		r.Must(err)
		return fmt.Sprint(r.Calls, answer.Needed, answer.Reason, answer.Fault.Quoted())
	}, rig.Cases{
		"safe":             {rig.AsIs, "[safe-to-stop]"},
		"needed":           {rig.Fails("safe-to-stop"), "[safe-to-stop safe-to-stop]safe-to-stop failed"},
		"unhealthy":        {rig.All(rig.Probed, rig.Sick("db")), "[]refused; the log of db ends with \"x\""},
		"already upgraded": {rig.OnNewTree, "[]"},
	})
}

// frozenCluster has only members that never answer.
type frozenCluster struct{ node.Cluster }

func (frozenCluster) Call(ctx context.Context, _, _ string, _, _ any) error {
	<-ctx.Done()
	return ctx.Err()
}

func (c frozenCluster) Ping(ctx context.Context, id string) error {
	return c.Call(ctx, id, "", nil, nil)
}

// busyCluster has members that answer a ping at once, and take a minute for anything that probes.
type busyCluster struct{ node.Cluster }

func (busyCluster) Call(ctx context.Context, _, _ string, _, _ any) error {
	return sleep.OrErr(ctx, time.Minute)
}

func TestCallHost_MemberIsBusy(t *testing.T) {
	checkMonitor(t, rig.AsIs, func(r *rig.Rig) string {
		mon := monitorOf(r)
		mon.Cluster = busyCluster{mon.Cluster}
		return fmt.Sprint(mon.CallHost(r.Ctx, "n2", time.Hour, pathProbe, nil, nil))
	}, rig.Cases{"with slow probes": {rig.AsIs, "<nil>"}})
}

func TestCallHost_MemberFreezes(t *testing.T) {
	checkMonitor(t, rig.AsIs, func(r *rig.Rig) string {
		mon := monitorOf(r)
		mon.Cluster = frozenCluster{mon.Cluster}
		return fmt.Sprint(mon.CallHost(r.Ctx, "n2", time.Hour, pathProbe, nil, nil))
	}, rig.Cases{"during the call": {rig.AsIs, "it has stopped answering"}})
}
