package agent

import (
	"cmp"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func stoppedDB(r *rig) { r.hostTurn.journal = hostJournal{Key: "k", Stopped: []string{"db"}} }

func TestGate_Checks(t *testing.T) {
	stopsDB := func(r *rig) { probed(r); r.must(r.hostTurn.stop(r.ctx, []string{"db"})); sick("db")(r) }
	checkCases(t, asIs, func(r *rig) string { return r.result(r.hostTurn.gate(r.ctx, scope{member: true}, false)) }, cases{
		"a voter lags":  {fails("quorum"), "quorum, failure"},
		"ignore quorum": {ignores("quorum"), "ok"},
		"a sole voter":  {func(r *rig) { r.voters = r.voters[:1] }, "ok"},
	})
	checkCases(t, has("safe-to-stop"), func(r *rig) string { return r.result(r.hostTurn.gate(r.ctx, scope{services: []string{"db"}}, false)) }, cases{
		"needed":                        {fails("safe-to-stop"), "safe-to-stop, failure"},
		"refused":                       {refuses("safe-to-stop"), "safe-to-stop, failure"},
		"no command":                    {has(), "ok"},
		"cannot be probed":              {breaks("probe"), "failure"},
		"stopped, and cannot be probed": {all(stoppedDB, breaks("probe")), "ok"},
		"stopped while it served":       {all(ignores("unhealthy"), stopsDB, peerSick), "stop db, failure"},
		"stopped while it was dead":     {all(ignores("unhealthy"), sick("db"), stopsDB, peerSick), "stop db, ok"},
	})
}

func TestTakeOut_Service(t *testing.T) {
	handsOver := all(has("hand-over"), leads)
	checkCases(t, func(r *rig) { r.leading = true }, func(r *rig) string { return r.result(r.hostTurn.takeOut(r.ctx, scope{services: []string{"db"}})) }, cases{
		"drain without undrain":          {has("drain"), "drain, ok"},
		"no hand-over command":           {leads, "ok"},
		"the only instance":              {all(handsOver, peerLacksDB), "ok"},
		"it keeps leading":               {handsOver, "hand-over 1/1, failure"},
		"an unhealthy one keeps leading": {all(handsOver, probes(host.Probe{Leader: true, Reason: "slow"})), "hand-over 1/1, ok"},
	})
}

func TestTakeOut_RecordsHandOvers(t *testing.T) {
	leading := func(r *rig) { r.leading = true }
	checkCases(t, func(r *rig) { r.up.Pass, r.up.Members[1].Service = "", "" }, func(r *rig) string {
		result := r.result(r.hostTurn.takeOut(r.ctx, scope{[]string{"db"}, true}))
		for _, e := range proposals[fsm.UpgradeEvent](r, fsm.OpUpgradeEvent) {
			result += ", event with leader=" + e.Leader
		}
		return result
	}, cases{
		"a follower":              {asIs, "ok"},
		"the leader":              {leading, "raft to n2, ok, event with leader=n2"},
		"the transfer fails":      {all(leading, fails("raft to n2")), "raft to n2, failure"},
		"the other voter is down": {all(leading, breaks("n2")), "failure"},
		"no other voter":          {all(leading, func(r *rig) { r.voters = r.voters[:1] }), "ok"},
		"a service's leader":      {all(has("hand-over"), leads, peerLeads, after(time.Second, probes(host.Probe{}))), "hand-over 1/1, ok, event with leader="},
	})
}

func TestOutage_StartsInReverseOrder(t *testing.T) {
	const both = "stop web, stop db, start db, start web, "
	checkCases(t, withWeb, func(r *rig) string {
		return r.result(cmp.Or(r.hostTurn.stop(r.ctx, []string{"web", "db"}), r.hostTurn.start(r.ctx)))
	}, cases{
		"clean":                    {asIs, both + "ok"},
		"a start fails":            {fails("start db"), both + "failure"},
		"a stop fails":             {fails("stop web"), "stop web, start web, failure"},
		"killed":                   {killed, "stop web, start web, failure"},
		"killed, ignore unit":      {all(killed, ignores("unit")), both + "ok"},
		"killed, ignore unhealthy": {all(killed, ignores("unhealthy")), both + "ok"},
	})
}

func TestOutage_UndrainsEveryService(t *testing.T) {
	checkCases(t, all(has("undrain"), withWeb), func(r *rig) string {
		r.must(cmp.Or(r.writeJournal("db", journal{Undrain: "old"}), r.writeJournal("web", journal{Undrain: "web"})))
		return r.result(r.hostTurn.undrain(r.ctx))
	}, cases{"succeeds": {asIs, "undrain, ok"}, "fails": {fails("undrain"), "undrain, failure"}})
}

func TestTidyHost_StartsServicesLeftStopped(t *testing.T) {
	checkCases(t, all(stoppedDB, func(r *rig) { r.must(r.hostTurn.save()) }), func(r *rig) string {
		result := r.result(r.tidyHost(r.ctx))
		_, err := os.Stat(r.hostJournalPath())
		return fmt.Sprint(result, ", journal=", err == nil)
	}, cases{
		"given up":                 {asIs, "start db, ok, journal=false"},
		"the start fails":          {fails("start db"), "start db, ok, journal=false"},
		"no helper":                {breaks("start db"), "start db, retry, journal=true"},
		"in its maintenance":       {inMaintenance("n1"), "ok, journal=true"},
		"in another's maintenance": {inMaintenance("n2"), "start db, ok, journal=false"},
		"unreadable records":       {breaks("view"), "retry, journal=true"},
		"a damaged journal":        {func(r *rig) { r.must(os.WriteFile(r.hostJournalPath(), []byte(`{"key":"k","stopped":1}`), 0o600)) }, "retry, journal=true"},
	})
}

func TestMayEnter_OnlyCurrentMaintenance(t *testing.T) {
	own := func(id string) edit {
		return func(r *rig) {
			r.turn.Maintenance = &model.Maintenance{ID: id, Member: "n1", Step: model.MaintenanceEntering}
		}
	}
	checkCases(t, inMaintenance("n1"), func(r *rig) string { return r.result(r.hostTurn.mayEnter(r.ctx, scope{})) }, cases{
		"current": {own("m"), "ok"},
		"earlier": {own("earlier"), "retry"},
	})
}
