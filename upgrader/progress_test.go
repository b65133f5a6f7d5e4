package upgrader

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// stageAt replaces the staged upgrade with one that has migrations and is in the given phase.
func (c *fleet) stageAt(phase model.Phase) {
	c.t.Helper()
	up := sample.Bringing(phase)
	up.ID = "m"
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	c.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: up.ID, Archive: up.Archive}})
	c.done(fsm.OpStageCommit, fsm.StageCommit{ID: up.ID, Upgrade: *up})
}

// run creates a migration's job, and has n1 take it and report progress.
func (c *fleet) run(name string) (id string) {
	c.t.Helper()
	c.done(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: "m", Action: name})
	id = c.look("n1").Default().Job
	c.done(fsm.OpJobTake, fsm.JobTake{ID: id, Runner: "n1", Boot: "b"})
	c.done(fsm.OpJobProgress, fsm.JobProgress{ID: id, Epoch: 1, Done: 3, Total: 7, Checkpoint: "c"})
	return id
}

func TestProfile_ShowsMigrations(t *testing.T) {
	c := newFleet(t, "", "n1")
	u := c.members["n1"].up
	status := func() map[string]any {
		t.Helper()
		p, err := u.Status.Profile()
		c.do(err)
		return p.Params
	}
	if _, there := status()["migration"]; there {
		t.Error("the profile shows migrations although there are none")
	}
	c.stageAt(model.PhaseFinished)
	id := c.run(sample.Form)
	r, is := status()["migration"].(model.MigrationReport)
	if !is || r.State != "running" || r.Migrations[0].Done != 3 || r.Migrations[0].Percent != 42 || r.Percent != 21 {
		t.Errorf("got %+v", r)
	}
	c.done(fsm.OpJobEnd, fsm.JobEnd{ID: id, Epoch: 1, To: model.JobDone})
	got, err := u.Status.Progress(t.Context())
	c.do(err)
	if first := got.Migrations[0]; first.State != "done" || first.Percent != 100 || first.Done != 3 || got.State != "waiting" {
		t.Errorf("progress after the job: %+v", got)
	}
}

// findingsAfter returns the preflight findings about the previous upgrade while the next one is staged.
func (c *fleet) findingsAfter(up *model.Upgrade) (found []model.Finding) {
	c.t.Helper()
	p := ledger.Picture{Cluster: model.Cluster{Level: fsm.Level}, Release: up, Runs: []*model.Upgrade{{ID: "next", Archive: model.Archive{Version: "1.2.0"}}}}
	found, err := c.members["n1"].up.Checker.Members(c.t.Context(), p, p.Default(), model.Options{})
	c.do(err)
	return found
}

func TestPreflight_PendingMigrations(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.stageAt(model.PhaseFinished)
	c.run(sample.Form)
	up := c.look("n1").Default()
	completed := func(up *model.Upgrade) { up.Completed = true }
	for _, one := range []struct {
		name     string
		up       *model.Upgrade
		severity model.Severity
		want     string
	}{
		{"running", up, model.Hard, "the upgrade to 1.1.0 is not completed, and its data is not migrated: item-form (running, 42 %), item-index (waiting, 0 %)"},
		{"waits for an operator", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), func(up *model.Upgrade) { up.Options.Mode = model.ModeBackground }), model.Hard, "is not completed (the cluster is at , the limit is 1.1.0): `theseus system upgrade complete`"},
		{"contract migration pending", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), completed), model.Soft, "has not finished its data migrations: item-tidy (waiting, 0 %): item-tidy runs automatically, next"},
		{"all done", sample.Asking(sample.Bringing(model.PhaseFinished, sample.Form, sample.Index, sample.Tidy), completed), "", ""},
	} {
		found := c.findingsAfter(one.up)
		if len(found) == 0 && one.want == "" {
			continue
		}
		if len(found) != 1 || found[0].Severity != one.severity || !strings.Contains(found[0].String(), one.want) {
			t.Errorf("%s: found %q", one.name, found)
		}
	}
}

func TestPreflight_OversizedProfile(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.done(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "large", Params: map[string]any{"k": strings.Repeat("x", model.ProfileLimit)}}})
	for _, migrations := range [][]model.Migration{nil, {{Name: "move", Phase: model.Migrate}}} {
		p := ledger.Picture{Cluster: model.Cluster{Level: fsm.Level}, Runs: []*model.Upgrade{{ID: "next", Archive: model.Archive{Version: "1.2.0", Migrations: migrations}}}}
		found, err := c.members["n1"].up.Checker.Members(t.Context(), p, p.Default(), model.Options{})
		c.do(err)
		if len(found) != len(migrations) || len(found) > 0 && (found[0].Severity != model.Soft || !strings.Contains(found[0].String(), "the profile large is over the size limit")) {
			t.Errorf("with %d migrations it finds %q", len(migrations), found)
		}
	}
}
