package agent

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

func TestReport_ChangesOnlyWithHealth(t *testing.T) {
	again := func(e edit) edit { return all(probed, e, func(r *rig) { r.wakes = 0 }, probed) }
	slow := probes(host.Probe{Reason: "slow"})
	checkCases(t, asIs, func(r *rig) string {
		listed, err := r.answerList(r.ctx, nil)
		r.must(err)
		return fmt.Sprintf("reported=%s listed=%s wakes=%d", r.Reported(nil)[0].Reason, listed.([]model.Instance)[0].Reason, r.wakes)
	}, cases{
		"stays healthy":     {again(asIs), "reported= listed= wakes=0"},
		"becomes unhealthy": {again(slow), "reported=slow listed=slow wakes=1"},
		"recovers":          {all(slow, again(probes(host.Probe{}))), "reported= listed= wakes=1"},
		"another reason":    {all(sick("db"), again(slow)), "reported=refused listed=slow wakes=0"},
		"another tree":      {all(sick("db"), again(all(slow, onNewTree))), "reported=slow listed=slow wakes=1"},
		"expired":           {all(again(asIs), func(*rig) { time.Sleep(time.Minute) }), "reported=" + unknown + " listed=" + unknown + " wakes=0"},
	})
}

func TestReport_Details(t *testing.T) {
	deb := func(r *rig) { r.services[0].DebVersion = "1.0.0-1" }
	checkCases(t, asIs, func(r *rig) string {
		probed(r)
		in := r.Reported(nil)[0]
		return in.DebVersion + in.Cluster + strings.Join(in.Issues, "")
	}, cases{
		"a Debian version":              {deb, "1.0.0-1"},
		"the protocol level is unknown": {all(deb, breaks("view")), ""},
		"a cluster":                     {probes(host.Probe{Cluster: "east"}), "east"},
		"a cluster while down":          {all(probes(host.Probe{Cluster: "east"}), probed, sick("db")), "east"},
		"a cluster at an unknown level": {all(probes(host.Probe{Cluster: "east"}), breaks("view")), ""},
		"a stale process":               {probes(host.Probe{Stale: "pid 7"}), "pid 7: restart it"},
	})
}

func TestPoll_Interval(t *testing.T) {
	poll := func(r *rig) { r.must(r.poll(r.ctx)); synctest.Wait() }
	wait := func(d time.Duration) edit { return func(*rig) { time.Sleep(d) } }
	checkCases(t, all(poll, sick("db")), func(r *rig) string {
		r.wakes = 0
		poll(r)
		in := model.Member{Services: r.Reported(r.Self.Services)}.Instance("db")
		return fmt.Sprint("listed=", in != nil, " wakes=", r.wakes)
	}, cases{
		"too early for a probe":            {wait(2 * time.Second), "listed=true wakes=0"},
		"the third poll is a little early": {wait(2900 * time.Millisecond), "listed=true wakes=1"},
		"a staged upgrade":                 {all(staged, wait(time.Second)), "listed=true wakes=0"},
		"a running upgrade":                {all(started, wait(time.Second)), "listed=true wakes=1"},
		"the last probe has expired":       {wait(time.Minute), "listed=true wakes=2"},
		"released":                         {func(r *rig) { r.services = nil }, "listed=false wakes=1"},
	})
}

func TestOnTrial_FromOwnProbation(t *testing.T) {
	probation := func(r *rig) { r.up.Members[0].Step = model.StepProbation }
	checkCases(t, asIs, func(r *rig) string { return r.onTrial(r.up, "db") }, cases{
		"before it":     {asIs, ""},
		"during it":     {probation, "new"},
		"in a rollback": {all(probation, inPhase(model.PhaseReverting)), ""},
	})
}

func TestProbe_CountsOnlyRealCrashes(t *testing.T) {
	starts := func(reason string, processes ...string) edit {
		return func(r *rig) {
			for _, p := range processes {
				all(probes(host.Probe{Process: p, Reason: reason}), probed)(r)
			}
		}
	}
	companion := func(r *rig) {
		r.instance("db").onTrial, r.probes["db"] = "old", host.Probe{Reason: "refused", Companions: unit.Trouble{Failed: "a failed"}}
	}
	checkCases(t, asIs, func(r *rig) string {
		got, err := r.probe(r.ctx, "db")
		r.must(err)
		return fmt.Sprint(got.Crashed)
	}, cases{
		"a death":                           {crashed, "true"},
		"a death during a switch":           {all(crashed, switching), "false"},
		"restarts before its first health":  {starts("refused", "1", "2", "3", "4"), "false"},
		"restarts after it":                 {all(starts("", "1"), starts("refused", "2", "3", "4")), "true"},
		"one restart after many probes":     {starts("", "1", "1", "1", "1", "2"), "false"},
		"a companion fails while it starts": {companion, "false"},
	})
}

func TestTidy_OutsideTurn(t *testing.T) {
	owes := func(r *rig) { r.must(r.writeJournal("db", journal{Turn: "t", Undrain: "old", AfterStart: true})) }
	stopped := func(r *rig) { r.must(writeState(r.hostJournalPath(), hostJournal{Key: "t", Stopped: []string{"db"}})) }
	unused := func(r *rig) { r.services[0].Kept = "" }
	checkCases(t, all(has("after-start"), probed, func(r *rig) { r.services[0].Kept = "new" }), func(r *rig) string {
		in := r.instance("db")
		r.tidy(r.ctx, in, r.services[0])
		return r.result(failureOf(in.untidy))
	}, cases{
		"owed commands":                 {owes, "after-start, undrain, ok"},
		"the host still owes its start": {all(owes, stopped), "ok"},
		"undrain fails":                 {all(owes, fails("undrain")), "after-start, undrain, failure"},
		"in a maintenance":              {all(owes, inMaintenance("n1")), "ok"},
		"a staged tree":                 {all(unused, staged), "ok"},
		"the old tree of another host":  {all(func(r *rig) { r.up.Members[1].Image, r.services[0].Installed = "older", []string{"older"} }, started), "prune, ok"},
		"an unused tree":                {unused, "prune, ok"},
		"an idle host reads no records": {breaks("view"), "ok"},
	})
}

func TestProbe_CompanionGetsFailureThreshold(t *testing.T) {
	failed := probes(host.Probe{Companions: unit.Trouble{Failed: "a failed"}})
	checkCases(t, all(failed, func(r *rig) { r.instance("db").onTrial, r.services[0].Threshold = "old", 2 }), func(r *rig) string {
		probed(r)
		return fmt.Sprint(r.Reported(nil)[0].Healthy)
	}, cases{"it stays down": {asIs, "false"}, "it recovers": {after(time.Second, probes(host.Probe{})), "true"}})
}
