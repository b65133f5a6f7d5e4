package agent

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/node"
)

func checkCases(t *testing.T, base rig.Edit, do func(*rig.Rig) string, each rig.Cases) {
	rig.CheckCases(t, rig.All(setUp, base), do, each)
}

func setUp(r *rig.Rig) {
	mon := New(r.Config)
	r.Probe = func(service string) error {
		_, err := mon.Probe(r.Ctx, service)
		return err
	}
	o := &Outage{Task: NewExecutor(r.Config, mon, nil).NewTask(r.Picture(), r.Up), Options: r.Up.Options}
	r.Part, r.Options, r.Outcome = o, &o.Options, &o.Outcome
}

func outageOf(r *rig.Rig) *Outage { return r.Part.(*Outage) }

func stoppedDB(r *rig.Rig) { outageOf(r).Journal = journal.Host{Key: "k", Stopped: []string{"db"}} }

func TestGate_Checks(t *testing.T) {
	stopsDB := func(r *rig.Rig) { rig.Probed(r); r.Must(outageOf(r).Stop(r.Ctx, []string{"db"})); rig.Sick("db")(r) }
	checkCases(t, rig.AsIs, func(r *rig.Rig) string { return r.Result(outageOf(r).Gate(r.Ctx, Scope{Member: true}, false)) }, rig.Cases{
		"a voter lags":  {rig.Fails("quorum"), "quorum, failure"},
		"ignore quorum": {rig.Ignores("quorum"), "ok"},
		"a sole voter":  {func(r *rig.Rig) { r.Voters = r.Voters[:1] }, "ok"},
	})
	checkCases(t, rig.Has("safe-to-stop"), func(r *rig.Rig) string {
		return r.Result(outageOf(r).Gate(r.Ctx, Scope{Services: []string{"db"}}, false))
	}, rig.Cases{
		"needed":                        {rig.Fails("safe-to-stop"), "safe-to-stop, failure"},
		"refused":                       {rig.Refuses("safe-to-stop"), "safe-to-stop, failure"},
		"no command":                    {rig.Has(), "ok"},
		"cannot be probed":              {rig.Breaks("probe"), "failure"},
		"stopped, and cannot be probed": {rig.All(stoppedDB, rig.Breaks("probe")), "ok"},
		"stopped while it served":       {rig.All(rig.Ignores("unhealthy"), stopsDB, rig.PeerSick), "stop db, failure"},
		"stopped while it was dead":     {rig.All(rig.Ignores("unhealthy"), rig.Sick("db"), stopsDB, rig.PeerSick), "stop db, ok"},
	})
}

func TestTakeOut_Service(t *testing.T) {
	handsOver := rig.All(rig.Has("hand-over"), rig.Leads)
	checkCases(t, func(r *rig.Rig) { r.Leading = true }, func(r *rig.Rig) string { return r.Result(outageOf(r).TakeOut(r.Ctx, Scope{Services: []string{"db"}})) }, rig.Cases{
		"drain without undrain":          {rig.Has("drain"), "drain, ok"},
		"no hand-over command":           {rig.Leads, "ok"},
		"the only instance":              {rig.All(handsOver, rig.PeerLacksDB), "ok"},
		"it keeps leading":               {handsOver, "hand-over 1/1, failure"},
		"an unhealthy one keeps leading": {rig.All(handsOver, rig.Probes(host.Probe{Leader: true, Reason: "slow"})), "hand-over 1/1, ok"},
	})
}

func TestTakeOut_RecordsHandOvers(t *testing.T) {
	leading := func(r *rig.Rig) { r.Leading = true }
	checkCases(t, func(r *rig.Rig) { r.Up.Pass, r.Up.Members[1].Service = "", "" }, func(r *rig.Rig) string {
		result := r.Result(outageOf(r).TakeOut(r.Ctx, Scope{Services: []string{"db"}, Member: true}))
		for _, e := range rig.Proposals[fsm.UpgradeEvent](r, fsm.OpUpgradeEvent) {
			result += ", event with leader=" + e.Leader
		}
		return result
	}, rig.Cases{
		"a follower":              {rig.AsIs, "ok"},
		"the leader":              {leading, "raft to n2, ok, event with leader=n2"},
		"the transfer fails":      {rig.All(leading, rig.Fails("raft to n2")), "raft to n2, failure"},
		"the other voter is down": {rig.All(leading, rig.Breaks("n2")), "failure"},
		"no other voter":          {rig.All(leading, func(r *rig.Rig) { r.Voters = r.Voters[:1] }), "ok"},
		"a service's leader":      {rig.All(rig.Has("hand-over"), rig.Leads, rig.PeerLeads, rig.After(time.Second, rig.Probes(host.Probe{}))), "hand-over 1/1, ok, event with leader="},
	})
}

func TestOutage_StartsInReverseOrder(t *testing.T) {
	const both = "stop web, stop db, start db, start web, "
	checkCases(t, rig.WithWeb, func(r *rig.Rig) string {
		return r.Result(cmp.Or(outageOf(r).Stop(r.Ctx, []string{"web", "db"}), outageOf(r).Start(r.Ctx)))
	}, rig.Cases{
		"clean":                    {rig.AsIs, both + "ok"},
		"a start fails":            {rig.Fails("start db"), both + "failure"},
		"a stop fails":             {rig.Fails("stop web"), "stop web, start web, failure"},
		"killed":                   {rig.Killed, "stop web, start web, failure"},
		"killed, ignore unit":      {rig.All(rig.Killed, rig.Ignores("unit")), both + "ok"},
		"killed, ignore unhealthy": {rig.All(rig.Killed, rig.Ignores("unhealthy")), both + "ok"},
	})
}

func TestOutage_UndrainsEveryService(t *testing.T) {
	checkCases(t, rig.All(rig.Has("undrain"), rig.WithWeb), func(r *rig.Rig) string {
		r.Must(cmp.Or(r.Journals().WriteService("db", journal.Service{Undrain: "old"}), r.Journals().WriteService("web", journal.Service{Undrain: "web"})))
		return r.Result(outageOf(r).Undrain(r.Ctx))
	}, rig.Cases{"succeeds": {rig.AsIs, "undrain, ok"}, "fails": {rig.Fails("undrain"), "undrain, failure"}})
}

func TestTidyHost_StartsServicesLeftStopped(t *testing.T) {
	checkCases(t, rig.All(stoppedDB, func(r *rig.Rig) { r.Must(outageOf(r).Save()) }), func(r *rig.Rig) string {
		result := r.Result(outageOf(r).executor.TidyHost(r.Ctx, func(context.Context, journal.Host) error { return nil }))
		_, err := os.Stat(r.Journals().HostPath())
		return fmt.Sprint(result, ", journal=", err == nil)
	}, rig.Cases{
		"given up":                 {rig.AsIs, "start db, ok, journal=false"},
		"the start fails":          {rig.Fails("start db"), "start db, ok, journal=false"},
		"no helper":                {rig.Breaks("start db"), "start db, retry, journal=true"},
		"in its maintenance":       {rig.InMaintenance("n1"), "ok, journal=true"},
		"in another's maintenance": {rig.InMaintenance("n2"), "start db, ok, journal=false"},
		"unreadable records":       {rig.Breaks("view"), "retry, journal=true"},
		"a damaged journal": {func(r *rig.Rig) {
			r.Must(os.WriteFile(r.Journals().HostPath(), []byte(`{"key":"k","stopped":1}`), 0o600))
		}, "retry, journal=true"},
	})
}

func TestHandOver_PrefersHostsThatHadTheirTurn(t *testing.T) {
	checkCases(t, rig.AsIs, func(r *rig.Rig) string { return r.Result(outageOf(r).runHandOver(r.Ctx, "db", "new", nil)) }, rig.Cases{
		"done":                 {rig.AsIs, "hand-over 1/1, ok"},
		"waiting":              {rig.PeerAt(model.StepWaiting), "hand-over 0/1, ok"},
		"done in another pass": {func(r *rig.Rig) { r.Up.Members[1].Service = "web" }, "hand-over 0/1, ok"},
		"without the service":  {rig.PeerLacksDB, "hand-over 0/0, ok"},
	})
}

func TestTidyHost_RemovedInMaintenance(t *testing.T) {
	checkCases(t, rig.All(rig.InMaintenance("n1"), stoppedDB), func(r *rig.Rig) string {
		r.Must(outageOf(r).Save())
		return r.Result(outageOf(r).executor.TidyHost(r.Ctx, func(context.Context, journal.Host) error { return nil }))
	}, rig.Cases{
		"a member": {rig.AsIs, "ok"},
		"removed":  {func(r *rig.Rig) { r.Cluster = removed{r.Cluster} }, "start db, ok"},
	})
}

// removed is the cluster of a member that has learned of its removal.
type removed struct{ node.Cluster }

func (removed) Removed() bool { return true }
