package rollout

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func blocksWrites(c *scene) {
	with(isFinished, migrates(model.Migrate), hasJob(model.JobRunning, &model.JobMigration{Holds: true}))(c)
}

func TestNext_PausesStalledMigration(t *testing.T) {
	idle := func(d time.Duration) edit { return func(c *scene) { c.s.Idled = d } }
	ownLimit := func(c *scene) { c.u.Archive.Migrations[0].Stall = 2 * model.DefaultStall }
	checkCases(t, with(blocksWrites, idle(model.DefaultStall)), decision, cases[string]{
		"at the limit":          {asIs, "job.pace"},
		"below the limit":       {idle(model.DefaultStall - 1), ""},
		"never taken":           {func(c *scene) { c.s.Job.State = model.JobWaiting }, "job.pace"},
		"failed":                {func(c *scene) { c.s.Job.State = model.JobFailed }, ""},
		"the run is paused":     {isPaused, ""},
		"the migration's limit": {ownLimit, ""},
		"the run's limit wins":  {with(ownLimit, func(c *scene) { c.u.Options.Stall = time.Second }), "job.pace"},
	})
}

func TestStalled_OnlyByTheLeader(t *testing.T) {
	checkCases(t, asIs, func(c *scene) bool { return Stalled(c.s.Job) }, cases[bool]{
		"no job":                {asIs, false},
		"paused by a user":      {hasJob(model.JobWaiting, &model.JobMigration{Paused: "admin"}), false},
		"stalled":               {hasJob(model.JobWaiting, &model.JobMigration{Stalled: true}), true},
		"by an earlier release": {hasJob(model.JobWaiting, &model.JobMigration{Paused: StalledBy + "no progress"}), true},
	})
}

func TestIdledPart_RecordsAndResets(t *testing.T) {
	const part, nothing = model.DefaultStall / 20, -1
	c, clock, now := sceneOf(blocksWrites), &Clock{}, time.Now()
	for i, step := range []struct {
		edit        edit
		after, want time.Duration
	}{
		{asIs, 0, nothing},
		{asIs, part - 1, nothing},
		{asIs, 1, part},
		{func(c *scene) { c.s.Job.Done++ }, part, nothing},
		{asIs, part, part},
		{isPaused, part, 0},
		{asIs, part, nothing},
	} {
		step.edit(c)
		now = now.Add(step.after)
		got := time.Duration(nothing)
		if e := IdledPart(clock, c.u, c.s.Job, now); e != nil {
			got, c.u.Wait = e.Passed, model.Wait{For: e.For, Passed: e.Passed}
		}
		if got != step.want {
			t.Errorf("step %d records %s, want %s", i, got, step.want)
		}
	}
}
