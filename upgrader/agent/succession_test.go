package agent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

// olderRedis makes db a registered Redis, which leads with 7.0 on n1, and has 8.0 on n2.
func olderRedis(r *rig.Rig) {
	rig.Has("hand-over")(r)
	r.Services[0].Registered = true
	r.Probes["db"] = host.Probe{Leader: true, Version: "7.0.15"}
	r.Peer.Version = "8.0.2"
	for id, m := range r.Members {
		m.Services[0] = model.Instance{Service: "db", Program: "redis", Registered: true, Healthy: true, Leader: id == "n1",
			Commands: []string{"hand-over"}}
	}
}

func shipsVersion(version string) rig.Edit {
	return func(r *rig.Rig) { r.Up.Archive.Services[0].Version = version }
}

func installs(row int, name, version string) rig.Edit {
	return func(r *rig.Rig) {
		r.Up.Archive = model.Archive{Hosts: &model.HostRun{Patch: true}}
		r.Up.Members[0].Service, r.Up.Members[1].Service = "", ""
		r.Up.Members[row].Host = &model.HostWork{Packages: []model.PackageChange{{Name: name, To: version}}}
	}
}

func peerVersion(version string) rig.Edit { return func(r *rig.Rig) { r.Peer.Version = version } }

func TestSuccession_InTurn(t *testing.T) {
	checkCases(t, olderRedis, func(r *rig.Rig) string {
		gate := r.Result(outageOf(r).CheckSafeToStop(r.Ctx, "db", "n1"))
		return gate + "; " + r.Result(outageOf(r).runHandOver(r.Ctx, "db", "", nil))
	}, rig.Cases{
		"a restart":            {rig.Restarts, "failure; failure"},
		"accepted":             {rig.All(rig.Restarts, rig.Ignores("successor")), "ok; hand-over 0/0, ok"},
		"one series":           {rig.All(rig.Restarts, peerVersion("7.0.20")), "ok; hand-over 1/1, ok"},
		"an upgrade to it":     {shipsVersion("8.0.1"), "ok; hand-over 1/1, ok"},
		"an upgrade below it":  {shipsVersion("7.2.5"), "failure; failure"},
		"a rollback":           {rig.All(shipsVersion("8.0.2"), rig.GoesBack), "failure; failure"},
		"a patch to it":        {installs(0, "redis-server", "5:8.0.2-3"), "ok; hand-over 1/1, ok"},
		"a patch of a library": {installs(0, "libcurl4", "8.14.1-2"), "failure; failure"},
		"a maintenance":        {func(r *rig.Rig) { r.Up.Turn = nil }, "ok; hand-over 0/0, ok"},
	})
}

func TestSuccession_RecipeObjects(t *testing.T) {
	strands := func(r *rig.Rig) { r.Strands = true }
	checkCases(t, rig.All(olderRedis, peerVersion("7.0.15"), rig.Has("hand-over", "safe-to-stop"), strands), func(r *rig.Rig) string {
		o := outageOf(r)
		gate := r.Result(o.CheckSafeToStop(r.Ctx, "db", "n1"))
		return fmt.Sprintf("%s; %s; %d warning(s)", gate, r.Result(o.runHandOver(r.Ctx, "db", "", nil)), len(o.Journal.Warnings))
	}, rig.Cases{
		"a restart":     {rig.Restarts, "failure; failure; 0 warning(s)"},
		"a maintenance": {func(r *rig.Rig) { r.Up.Turn = nil }, "ok; hand-over 0/1, ok; 1 warning(s)"},
	})
}

func TestSuccessorFindings(t *testing.T) {
	checkCases(t, rig.All(olderRedis, peerVersion("7.0.15")), func(r *rig.Rig) (text string) {
		for _, f := range SuccessorFindings(r.Ctx, outageOf(r).Monitor, r.Members, r.Up, "n1", "db") {
			text += f.What
		}
		return text
	}, rig.Cases{
		"both are upgraded": {shipsVersion("8.0.2"), ""},
		"only the replica is": {installs(1, "redis-server", "5:8.0.2-3"),
			"db has no successor that every instance can follow: n1 (7.0) may be unable to load the data of n2 (8.0)"},
	})
}

func TestDescribeStranded(t *testing.T) {
	checkCases(t, olderRedis, func(r *rig.Rig) string {
		text, _, _ := strings.Cut(strings.Join(outageOf(r).DescribeStranded(r.Ctx, []string{"db"}), ""), ":")
		return text
	}, rig.Cases{
		"the older leads": {rig.AsIs, ""},
		"the newer leads": {rig.PeerLeads, "db on n1 (7.0) may be unable to load the data of n2 (8.0), which leads now"},
	})
}

func TestServiceSuccessors_AvoidFirstHosts(t *testing.T) {
	third := func(s model.Step, healthy bool) rig.Edit {
		return func(r *rig.Rig) {
			r.Members["n3"] = model.Member{ID: "n3", Name: "n3", Services: []model.Instance{{Service: "db", Healthy: healthy}}}
			r.Up.Members = append(r.Up.Members, model.Progress{ID: "n3", Service: "db", Step: s})
		}
	}
	first := func(r *rig.Rig) { r.Up.Options.First = []string{"n2"} }
	scheduled := func(r *rig.Rig) {
		r.Up.Turn = nil
		schedule := &model.PatchSchedule{Window: "Sun 02:00-05:00 UTC", Options: &model.PatchOptions{First: "n2"}}
		r.Apply(fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: schedule})
	}
	checkCases(t, rig.AsIs, func(r *rig.Rig) string { return fmt.Sprint(outageOf(r).serviceSuccessors(r.Ctx, "db", nil)) }, rig.Cases{
		"no first host":        {third(model.StepDone, true), "[n2 n3] [] <nil>"},
		"no other host":        {first, "[n2] [] <nil>"},
		"another is done":      {rig.All(first, third(model.StepDone, true)), "[n3] [n2] <nil>"},
		"another waits":        {rig.All(first, third(model.StepWaiting, true)), "[] [n3] <nil>"},
		"another is unhealthy": {rig.All(first, third(model.StepWaiting, false)), "[n2] [n3] <nil>"},
		"first in a schedule":  {rig.All(scheduled, third(model.StepWaiting, true)), "[] [n3] <nil>"},
	})
}
