package executor

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
)

func checkCases(t *testing.T, base Edit, do func(*Rig) string, each Cases) {
	CheckCases(t, All(setUp, base), do, each)
}

func setUp(r *Rig) {
	mon := monitor.New(r.Config)
	r.Probe = func(service string) error {
		_, err := mon.Probe(r.Ctx, service)
		return err
	}
	o := &Outage{Task: NewExecutor(r.Config, mon, nil).NewTask(r.Picture()), Options: r.Up.Options}
	r.Part, r.Options, r.Outcome = o, &o.Options, &o.Outcome
}

func outageOf(r *Rig) *Outage { return r.Part.(*Outage) }

func stoppedDB(r *Rig) { outageOf(r).Journal = journal.Host{Key: "k", Stopped: []string{"db"}} }

func TestGate_Checks(t *testing.T) {
	stopsDB := func(r *Rig) { Probed(r); r.Must(outageOf(r).Stop(r.Ctx, []string{"db"})); Sick("db")(r) }
	checkCases(t, AsIs, func(r *Rig) string { return r.Result(outageOf(r).Gate(r.Ctx, Scope{Member: true}, false)) }, Cases{
		"a voter lags":  {Fails("quorum"), "quorum, failure"},
		"ignore quorum": {Ignores("quorum"), "ok"},
		"a sole voter":  {func(r *Rig) { r.Voters = r.Voters[:1] }, "ok"},
	})
	checkCases(t, Has("safe-to-stop"), func(r *Rig) string { return r.Result(outageOf(r).Gate(r.Ctx, Scope{Services: []string{"db"}}, false)) }, Cases{
		"needed":                        {Fails("safe-to-stop"), "safe-to-stop, failure"},
		"refused":                       {Refuses("safe-to-stop"), "safe-to-stop, failure"},
		"no command":                    {Has(), "ok"},
		"cannot be probed":              {Breaks("probe"), "failure"},
		"stopped, and cannot be probed": {All(stoppedDB, Breaks("probe")), "ok"},
		"stopped while it served":       {All(Ignores("unhealthy"), stopsDB, PeerSick), "stop db, failure"},
		"stopped while it was dead":     {All(Ignores("unhealthy"), Sick("db"), stopsDB, PeerSick), "stop db, ok"},
	})
}

func TestTakeOut_Service(t *testing.T) {
	handsOver := All(Has("hand-over"), Leads)
	checkCases(t, func(r *Rig) { r.Leading = true }, func(r *Rig) string { return r.Result(outageOf(r).TakeOut(r.Ctx, Scope{Services: []string{"db"}})) }, Cases{
		"drain without undrain":          {Has("drain"), "drain, ok"},
		"no hand-over command":           {Leads, "ok"},
		"the only instance":              {All(handsOver, PeerLacksDB), "ok"},
		"it keeps leading":               {handsOver, "hand-over 1/1, failure"},
		"an unhealthy one keeps leading": {All(handsOver, Probes(host.Probe{Leader: true, Reason: "slow"})), "hand-over 1/1, ok"},
	})
}

func TestTakeOut_RecordsHandOvers(t *testing.T) {
	leading := func(r *Rig) { r.Leading = true }
	checkCases(t, func(r *Rig) { r.Up.Pass, r.Up.Members[1].Service = "", "" }, func(r *Rig) string {
		result := r.Result(outageOf(r).TakeOut(r.Ctx, Scope{Services: []string{"db"}, Member: true}))
		for _, e := range Proposals[fsm.UpgradeEvent](r, fsm.OpUpgradeEvent) {
			result += ", event with leader=" + e.Leader
		}
		return result
	}, Cases{
		"a follower":              {AsIs, "ok"},
		"the leader":              {leading, "raft to n2, ok, event with leader=n2"},
		"the transfer fails":      {All(leading, Fails("raft to n2")), "raft to n2, failure"},
		"the other voter is down": {All(leading, Breaks("n2")), "failure"},
		"no other voter":          {All(leading, func(r *Rig) { r.Voters = r.Voters[:1] }), "ok"},
		"a service's leader":      {All(Has("hand-over"), Leads, PeerLeads, After(time.Second, Probes(host.Probe{}))), "hand-over 1/1, ok, event with leader="},
	})
}

func TestOutage_StartsInReverseOrder(t *testing.T) {
	const both = "stop web, stop db, start db, start web, "
	checkCases(t, WithWeb, func(r *Rig) string {
		return r.Result(cmp.Or(outageOf(r).Stop(r.Ctx, []string{"web", "db"}), outageOf(r).Start(r.Ctx)))
	}, Cases{
		"clean":                    {AsIs, both + "ok"},
		"a start fails":            {Fails("start db"), both + "failure"},
		"a stop fails":             {Fails("stop web"), "stop web, start web, failure"},
		"killed":                   {Killed, "stop web, start web, failure"},
		"killed, ignore unit":      {All(Killed, Ignores("unit")), both + "ok"},
		"killed, ignore unhealthy": {All(Killed, Ignores("unhealthy")), both + "ok"},
	})
}

func TestOutage_UndrainsEveryService(t *testing.T) {
	checkCases(t, All(Has("undrain"), WithWeb), func(r *Rig) string {
		r.Must(cmp.Or(r.Journals().WriteService("db", journal.Service{Undrain: "old"}), r.Journals().WriteService("web", journal.Service{Undrain: "web"})))
		return r.Result(outageOf(r).Undrain(r.Ctx))
	}, Cases{"succeeds": {AsIs, "undrain, ok"}, "fails": {Fails("undrain"), "undrain, failure"}})
}

func TestTidyHost_StartsServicesLeftStopped(t *testing.T) {
	checkCases(t, All(stoppedDB, func(r *Rig) { r.Must(outageOf(r).Save()) }), func(r *Rig) string {
		result := r.Result(outageOf(r).executor.TidyHost(r.Ctx, func(context.Context, journal.Host) error { return nil }))
		_, err := os.Stat(r.Journals().HostPath())
		return fmt.Sprint(result, ", journal=", err == nil)
	}, Cases{
		"given up":                 {AsIs, "start db, ok, journal=false"},
		"the start fails":          {Fails("start db"), "start db, ok, journal=false"},
		"no helper":                {Breaks("start db"), "start db, retry, journal=true"},
		"in its maintenance":       {InMaintenance("n1"), "ok, journal=true"},
		"in another's maintenance": {InMaintenance("n2"), "start db, ok, journal=false"},
		"unreadable records":       {Breaks("view"), "retry, journal=true"},
		"a damaged journal":        {func(r *Rig) { r.Must(os.WriteFile(r.Journals().HostPath(), []byte(`{"key":"k","stopped":1}`), 0o600)) }, "retry, journal=true"},
	})
}

func TestHandOver_PrefersHostsThatHadTheirTurn(t *testing.T) {
	checkCases(t, AsIs, func(r *Rig) string { return r.Result(outageOf(r).runHandOver(r.Ctx, "db", "new", nil)) }, Cases{
		"done":                 {AsIs, "hand-over 1/1, ok"},
		"waiting":              {PeerAt(model.StepWaiting), "hand-over 0/1, ok"},
		"done in another pass": {func(r *Rig) { r.Up.Members[1].Service = "web" }, "hand-over 0/1, ok"},
		"without the service":  {PeerLacksDB, "hand-over 0/0, ok"},
	})
}

func TestTidyHost_RemovedInMaintenance(t *testing.T) {
	checkCases(t, All(InMaintenance("n1"), stoppedDB), func(r *Rig) string {
		r.Must(outageOf(r).Save())
		return r.Result(outageOf(r).executor.TidyHost(r.Ctx, func(context.Context, journal.Host) error { return nil }))
	}, Cases{
		"a member": {AsIs, "ok"},
		"removed":  {func(r *Rig) { r.Removed = func() bool { return true } }, "start db, ok"},
	})
}
