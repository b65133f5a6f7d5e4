package turn

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestPlan_NamesFrontedServices(t *testing.T) {
	checkCases(t, rig.All(patches, rig.WithWeb, func(r *rig.Rig) { r.Services[1].Fronts = []string{"db"} }), func(r *rig.Rig) string {
		p, err := turnOf(r).agent.plan(r.Ctx, "", planRequest{HostRun: model.HostRun{Patch: true}})
		r.Must(err)
		return fmt.Sprint(p.Fronted)
	}, rig.Cases{
		"the front restarts": {func(r *rig.Rig) { r.Needs.Restart = []string{"web"} }, "[db]"},
		"it keeps running":   {func(r *rig.Rig) { r.Needs.Restart = nil }, "[]"},
	})
}

func TestDescribeChanges_CountsMany(t *testing.T) {
	if got := describeChanges(model.HostRun{Patch: true}, make([]model.PackageChange, 90)); got != "; changed packages: 90" {
		t.Errorf("got %q", got)
	}
}

func TestHostCheck_AsksOnlyUsableHost(t *testing.T) {
	checkCases(t, rig.Fails("safe-to-stop"), func(r *rig.Rig) (names string) {
		reboot := &model.Upgrade{Archive: model.Archive{Hosts: &model.HostRun{}}}
		for _, f := range turnOf(r).agent.HostFindings(r.Ctx, reboot, r.Self, turnOf(r).Monitor.SurveyAll(r.Ctx, r.Members)) {
			names += f.Name
		}
		return names
	}, rig.Cases{"usable": {rig.AsIs, "safe-to-stop"}, "no helper": {rig.Breaks(pathHostCheck), "helper"}, "an unhealthy peer": {rig.PeerSick, ""}})
}

func TestPlanHosts_AsksForRanks(t *testing.T) {
	ranked := func(r *rig.Rig) { r.Self.Services[0].Commands = []string{"rank"} }
	checkCases(t, rig.All(patches, func(r *rig.Rig) { r.Up.Members = r.Up.Members[:1] }), func(r *rig.Rig) string {
		plan := turnOf(r).agent.PlanHosts(r.Ctx, turnOf(r).Picture, turnOf(r).Picture.Default())
		return fmt.Sprint(r.Calls, len(plan.Hosts))
	}, rig.Cases{
		"no rank command": {rig.AsIs, "[/host/plan] 1"},
		"a rank command":  {ranked, "[/host/plan /host/ranks] 1"},
		"the plan fails":  {rig.All(ranked, rig.Breaks(pathHostPlan)), "[/host/plan] 0"},
	})
}

func TestRestartsByUpdate(t *testing.T) {
	f := host.Frozen{Needs: host.Needs{Others: host.Others{Restart: []string{"cron"}, Reboot: []string{"dbus"}}},
		Effects: map[string]host.Effect{"libc": {Restart: []string{"db"}, Others: []string{"cron", "dbus"}}, "linux": {Reboot: true}}}
	for _, c := range []struct {
		order model.HostRun
		want  string
	}{
		{model.HostRun{Reboot: model.RebootIfNeeded}, "map[libc:{[db] false} linux:{[] true}]"},
		{model.HostRun{Reboot: model.RebootIfNeeded, RestartOthers: true}, "map[libc:{[db cron] true} linux:{[] true}]"},
		{model.HostRun{Reboot: model.RebootNever, RestartOthers: true}, "map[libc:{[db cron] false} linux:{[] false}]"},
	} {
		if got := fmt.Sprint(restartsByUpdate(c.order, f)); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.order, got, c.want)
		}
	}
}
