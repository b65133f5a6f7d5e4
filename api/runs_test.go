package api

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// quiet passes every check that the records allow.
type quiet struct{}

func (quiet) Obstacles(_ context.Context, p ledger.Picture, up *model.Upgrade, o control.StartRequest, _ control.Extent) (model.Options, []model.Finding, error) {
	options, found := control.CheckAgainstRecords(p, up, nil, o)
	return options, found, nil
}

// memberWithRuns has the real reader and control, with the patch u1 and the later reboot u2.
func memberWithRuns(t *testing.T) *member {
	m := newMemberFor(t, model.Cluster{ID: "c1", Version: "1.0.0", Level: fsm.Level}, "admin")
	c := &control.Service{Node: m.node(), Checker: quiet{}, Deleted: func(context.Context) error { return nil }}
	reader := &control.Status{Node: m.node(), Comparer: &drive.Comparer{}}
	d := m.deps()
	d.Status, d.Control = reader, c
	m.SetReady(d)
	must(t, m.cluster, fsm.OpMemberReport, fsm.MemberReport{Member: d.Self})
	for i, id := range []string{"u1", "u2"} {
		must(t, m.cluster, fsm.OpHostsStart, fsm.HostsStart{Beside: []string{"u1"}, Upgrade: model.Upgrade{
			ID: id, Phase: model.PhaseStaged, Staged: sampleTime, Members: []model.Progress{{ID: "m1", Step: model.StepWaiting}},
			Options: model.Options{Window: "Sun 02:00-02:01 UTC", On: []string{"m1"}, More: map[string]string{"on": "n1"}},
			Archive: model.Archive{Digest: strings.Repeat(id[1:], 64), Hosts: &model.HostRun{Patch: i == 0, Reboot: model.RebootIfNeeded}}}})
	}
	return m
}

func TestRuns_SteerOneOfTwo(t *testing.T) {
	m := memberWithRuns(t)
	m.says(t, "GET", "/api/v3/runs", "", 200, `[{"ID":"u2","Kind":"reboot","Status":"working","Hosts":["n1"]`)
	m.says(t, "POST", "/api/v3/hosts/patch", "", 202, `"id":"u1"`)
	m.says(t, "POST", "/api/v3/runs/u1/pause", "", 202, "theseus run resume u1")
	m.says(t, "GET", "/api/v3/runs/u1", "", 200, `"State":"paused"`)
	m.says(t, "GET", "/api/v3/runs/u2", "", 200, `"State":"working"`)
	m.says(t, "POST", "/api/v3/runs/u1/resume", `{"ignore":["quorum"]}`, 409, "failed run")
	m.says(t, "POST", "/api/v3/runs/u1/resume", "", 202, `"path":"/api/v3/runs/u1/pause"`)
	m.says(t, "POST", "/api/v3/runs/u3/stop", "", 404, "no run")
	m.says(t, "POST", "/api/v3/runs/u1/stop", "", 202, "{}")
	must(t, m.cluster, fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u1"})
	m.says(t, "POST", "/api/v3/runs/u1/stop", "", 409, "has ended (stopped)")
	m.says(t, "GET", "/api/v3/runs?Open=true", "", 200, `"State":"working"`)

	const profile = "profiles/" + model.TrackingProfile
	for _, path := range []string{"system/upgrade/status", profile, profile + "/params"} {
		m.says(t, "GET", "/api/v3/"+path, "", 200, `"id":"u2"`)
		for _, name := range []string{"u1", "sha256:" + strings.Repeat("1", 64)} {
			if w := m.do("GET", "/api/v3/"+path, "", target.Header, name); !strings.Contains(w.Body.String(), `"outcome":"stopped","past":true`) {
				t.Errorf("%s for %s: %s", path, name, w.Body)
			}
		}
	}
}

func TestRuns_RepeatKeepsWindow(t *testing.T) {
	m := memberWithRuns(t)
	must(t, m.cluster, fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u1", From: model.PhaseChecking, To: model.PhaseFailed})
	m.says(t, "POST", "/api/v3/runs/u1/resume", `{"on":"n2"}`, 400, "keeps its options")
	m.says(t, "POST", "/api/v3/runs/u1/resume", "", 202, `"window":"Sun 02:00-02:01 UTC"`)
	m.says(t, "GET", "/api/v3/runs/u1", "", 200, `"Starts":2`)
}
