package control

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// The history has two upgrades. The first had a backup, and n1 took 2 s and n2 4 s plus a minute of
// probation. The second failed while checking.
func TestPlan_StepDurations(t *testing.T) {
	began := time.Date(2026, 12, 1, 8, 0, 0, 0, time.UTC)
	stamp := func(after time.Duration) string { return began.Add(after).Format(time.RFC3339Nano) }
	took := func(id string, d time.Duration) model.Progress {
		return model.Progress{ID: id, Step: model.StepDone, Claimed: stamp(0), Settled: stamp(d + time.Minute)}
	}
	past := []model.Upgrade{
		{ID: "failed", Backup: "b", Transcript: []string{stamp(0) + " started by admin", stamp(time.Hour) + " failed: n1: no disk"}},
		{ID: "good", Backup: "b", Options: model.Options{Probation: time.Minute}, Members: []model.Progress{took("n1", 2*time.Second), took("n2", 4*time.Second)},
			Transcript: []string{stamp(0) + " started by admin", stamp(1234*time.Millisecond) + " rolling", stamp(time.Minute) + " verifying", stamp(71*time.Second) + " finished: all"}},
	}
	members := map[string]model.Member{"n1": {ID: "n1"}, "n2": {ID: "n2"}, "n3": {ID: "n3"}}
	staged := func(rows []model.Progress, phases ...model.MigrationPhase) *model.Upgrade {
		up := &model.Upgrade{Phase: model.PhaseStaged, Archive: model.Archive{Version: "1.1.0"}, Members: rows}
		for _, phase := range phases {
			up.Archive.Migrations = append(up.Archive.Migrations, model.Migration{Name: "move", Phase: phase})
		}
		return up
	}
	for _, c := range []struct {
		name, to, want string
		up             *model.Upgrade
		past           []model.Upgrade
	}{
		{"no history", "1.1.0", "checking rolling verifying soaking=30m", nil, nil},
		{"a minor upgrade", "1.1.0", "checking=1.2s rolling=39s verifying=11s soaking=30m", nil, past},
		{"a patch, without a backup", "1.0.1", "checking rolling=39s verifying=11s soaking=30m", nil, past},
		{"with one left out", "1.1.0", "checking=1.2s rolling=25s verifying=11s soaking=30m",
			staged([]model.Progress{{ID: "n1", Step: model.StepWaiting}, {ID: "n2", Step: model.StepExcluded}, {ID: "n3", Step: model.StepWaiting}}), past},
		{"data to expand and to migrate", "1.1.0", "checking rolling=39s verifying=11s migrating soaking=30m", staged(nil, model.Expand, model.Migrate), past},
	} {
		plan, err := PlanTo(ledger.Picture{Cluster: model.Cluster{Version: "1.0.0", Level: 6}, Members: members, Runs: sample.Runs(c.up)}, c.up, c.past, c.to, []string{c.to})
		var got []string
		for _, s := range plan.Steps {
			got = append(got, strings.TrimSuffix(s.Step+"="+s.Takes, "="))
		}
		if diff := cmp.Diff(c.want, strings.Join(got, " ")); diff != "" || err != nil {
			t.Errorf("%s: %v%s", c.name, err, diff)
		}
	}
}
