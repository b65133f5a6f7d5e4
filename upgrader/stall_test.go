package upgrader

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// Covers rule S37 of docs/dev/protocol.md.
func TestMigration_PausedWhenStalled(t *testing.T) {
	at := func(change func(*model.Upgrade)) *model.Upgrade {
		return sample.Asking(sample.Bringing(model.PhaseMigrating), change)
	}
	holding, none := sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 600, 1000)), func(*model.Upgrade) {}
	again := holding
	again.State = model.JobWaiting
	for _, one := range []struct {
		name  string
		up    *model.Upgrade
		job   model.Job
		idled time.Duration
		why   string
	}{
		{"two minutes", at(none), holding, 2 * time.Minute, "no progress for 2m"},
		{"just under the limit", at(none), holding, 2*time.Minute - 1, ""},
		{"between two attempts", at(none), again, 2 * time.Minute, "no progress for 2m"},
		{"while a member was left out", sample.Asking(sample.Bringing(model.PhaseFinished), none), holding, 2 * time.Minute, "no progress for 2m"},
		{"limit from the package", at(func(up *model.Upgrade) { up.Archive.Migrations[0].Stall = time.Hour }), holding, 59 * time.Minute, ""},
		{"limit from the run options", at(func(up *model.Upgrade) { up.Archive.Migrations[0].Stall, up.Options.Stall = time.Hour, time.Minute }), holding, time.Minute, "no progress for 1m"},
		{"writes not blocked", at(none), sample.JobAt(sample.Form, model.JobRunning, 600, 1000), time.Hour, ""},
		{"paused by an operator", at(none), sample.Paused(sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 600, 1000))), time.Hour, ""},
	} {
		one.up.Job = one.job.ID
		a := rollout.Next(one.up, rollout.Observed{Me: "n1", Leading: true, Job: &one.job, Idled: one.idled})
		pace, is := a.Body.(fsm.JobPace)
		if is != (one.why != "") || is && (pace.ID != one.job.ID || pace.Paused != "theseus: "+one.why) {
			t.Errorf("%s: %+v", one.name, a)
		}
	}
}

// Covers rule S7 of docs/dev/protocol.md.
func TestMigration_StallTimerSurvivesLeaderChange(t *testing.T) {
	up, job, begin := sample.Bringing(model.PhaseMigrating), sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 600, 1000)), time.Now()
	var first, second rollout.Clock
	rollout.Idled(&first, up, &job, begin)
	part := rollout.IdledPart(&first, up, &job, begin.Add(time.Minute))
	if part == nil || part.Passed != time.Minute {
		t.Fatalf("idle time to record after a minute: %+v", part)
	}
	up.Wait = model.Wait{For: part.For, Passed: part.Passed}
	rollout.Idled(&second, up, &job, begin)
	if got := rollout.Idled(&second, up, &job, begin.Add(time.Second)); got != time.Minute+time.Second {
		t.Errorf("idle time under the next leader: %s", got)
	}
	further := job
	further.Checkpoint = "601"
	if got := rollout.Idled(&second, up, &further, begin.Add(time.Hour)); got != 0 {
		t.Errorf("idle time after a checkpoint: %s", got)
	}
	resting := sample.Paused(sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 600, 1000)))
	if part := rollout.IdledPart(&second, up, &resting, begin); part == nil || strings.HasPrefix(part.For, rollout.StallWait) {
		t.Errorf("the pause did not reset the recorded time: %+v", part)
	}
}

// leading is a fakeNode that always leads, so that it runs jobs.
type leading struct{ *fakeNode }

func (leading) Leading() bool               { return true }
func (leading) Leadership() <-chan struct{} { return nil }

// runJobs has n1 run the cluster's jobs until the test ends.
func (c *fleet) runJobs() *jobs.Runner {
	m := c.members["n1"]
	m.up.Self.Boot = "boot"
	n := *m.up.Node
	n.Cluster = leading{m}
	r := jobs.New(jobs.Config{Node: &n, Migrate: m.up.Migrations.Migrate, Carried: m.up.Migrations.Carried})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- r.Run(ctx) }()
	c.t.Cleanup(func() {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			c.t.Error(err)
		}
	})
	return r
}

// createJob creates a job for the migration Form, and returns its ID.
func (c *fleet) createJob(op fsm.Op, body any) string {
	c.t.Helper()
	a := c.apply(fsm.New(op, body))
	c.do(a.Err())
	return fsm.MigrationJob(sample.Form, a.Index)
}

// until waits until a job satisfies f.
func (c *fleet) until(r *jobs.Runner, id, what string, f func(model.Job) bool) model.Job {
	c.t.Helper()
	limit := time.After(5 * time.Minute)
	for {
		changed := r.Store.Changed()
		j, err := r.Job(id)
		c.do(err)
		if f(j) {
			return j
		}
		select {
		case <-changed:
		case <-limit:
			c.t.Fatalf("waited for %s: it is %+v", what, j)
		}
	}
}

func TestMigration_HangPauseResume(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.stageMigrations(map[string]string{sample.Form: `#!/bin/sh
if [ -z "$THESEUS_CHECKPOINT" ]; then echo checkpoint 1 2 one; read go; : >hung; exec sleep 86400; fi
echo "log goes on from $THESEUS_CHECKPOINT"; echo checkpoint 2 2 two; read go
`})
	r := c.runJobs()
	id := c.createJob(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: "m", Action: sample.Form, Holds: true})
	first := c.until(r, id, "the first checkpoint", func(j model.Job) bool { return j.Done == 1 })
	for limit := time.Now().Add(5 * time.Minute); time.Now().Before(limit); {
		if marks, err := filepath.Glob(filepath.Join(c.members["n1"].up.DataDir, "migrations", "*", "hung")); err != nil || len(marks) > 0 {
			break
		}
	}
	write := fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "other"}})
	if err := c.apply(write).Err(); !errors.Is(err, fsm.ErrHeld) {
		t.Errorf("a write during the migration: %v, want ErrHeld", err)
	}
	c.done(fsm.OpJobPace, fsm.JobPace{ID: id, Paused: rollout.StalledBy + "no progress for 2m", Note: "paused automatically"})
	c.done(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "after"}})
	j := c.until(r, id, "the end of the attempt", func(j model.Job) bool { return j.State != model.JobRunning })
	if j.State != model.JobWaiting || j.Epoch != first.Epoch || j.Attempts != 0 || j.Done != 1 || !strings.HasSuffix(j.Log[len(j.Log)-1], "n1: ended, to continue from checkpoint one") {
		t.Errorf("job after the pause: %+v", j)
	}
	if got := c.look("n1").Default().Transcript; !strings.HasSuffix(got[len(got)-1], sample.Form+": paused automatically") {
		t.Errorf("the transcript says %q", got)
	}
	if _, _, err := r.Trigger(t.Context(), sample.Form, "admin", ""); err != nil {
		t.Errorf("resume by name: %v", err)
	}
	j = c.until(r, id, "its end", func(j model.Job) bool { return j.State.Over() })
	if log := strings.Join(j.Log, "\n"); j.State != model.JobDone || j.Attempts != 0 || !strings.Contains(log, "goes on from one") ||
		strings.Index(log, "n1 continues") < strings.Index(log, "resumed by admin") {
		t.Errorf("got %+v", j)
	}
}
