//go:build thorough

package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// pace is a rate at which a migration takes several seconds, so that it overlaps other writes.
var pace = fmt.Sprint(allItems / 6)

// slow is a rate at which a migration outlasts the rollout.
var slow = fmt.Sprint(allItems / 30)

// loseLeader kills the leader in the middle of the third attempt and starts it
// again.
func loseLeader(t *testing.T, c *lab.Cluster, name string) (killed *lab.Member) {
	t.Helper()
	ctx := testContext(t)
	before := awaitMigration(t, c, c.Members[0], name, "the third attempt to wait", func(j model.Job) bool {
		return j.Attempts == 2 && j.State == model.JobRunning && j.Done >= allItems*8/10
	})
	killed = leaderOf(t, c, c.Members[0])
	if len(children(t, killed)) != 1 {
		t.Errorf("the leader runs %v", children(t, killed))
	}
	check(t, killed.Kill(ctx))
	awaitNoMigration(t, killed)
	after := awaitMigration(t, c, allBut(c, killed)[0], name, "another attempt", func(j model.Job) bool { return j.Epoch > before.Epoch })
	if after.Attempts != 2 || after.Runner == before.Runner || after.State == model.JobRunning && after.Checkpoint == "" {
		t.Errorf("after the leader was killed the job is %+v", after)
	}
	check(t, killed.Start())
	check(t, killed.AwaitReady(ctx))
	return killed
}

// triedThrice checks that a job failed exactly twice: losing the leader does not count as a failure.
func triedThrice(t *testing.T, c *lab.Cluster, m *lab.Member, id string) {
	t.Helper()
	var j model.Job
	check(t, c.Get(testContext(t), m, "/api/v3/jobs/"+id+"?consistent=true", &j))
	if j.State != model.JobDone || j.Attempts != 2 || j.Done != allItems || j.Total != allItems {
		t.Errorf("the job is %+v", j)
	}
	text := strings.Join(j.Log, "\n")
	for _, failedAt := range []int{allItems * 3 / 10, allItems * 6 / 10} {
		for _, want := range []string{fmt.Sprintf("after %d of %d", failedAt, allItems), fmt.Sprintf("continues from checkpoint %d/", failedAt-itemsPerCheckpoint)} {
			if !strings.Contains(text, want) {
				t.Errorf("the log lacks %q", want)
			}
		}
	}
	t.Log(text)
}

// heldLoad starts a load that tolerates writes refused during a migration, and counts them.
func heldLoad(t *testing.T, c *lab.Cluster) (*lab.Load, *atomic.Int64) {
	t.Helper()
	held := &atomic.Int64{}
	load := must[*lab.Load](t)(c.StartTolerantLoad(testContext(t), loadPace, func(a lab.Answer) bool {
		if a.Status == http.StatusServiceUnavailable && strings.Contains(string(a.Body), "migrating the data") {
			held.Add(1)
			return true
		}
		return false
	}))
	return load, held
}

// writesHeld checks that every member refuses user writes with a retry time, and serves reads.
func writesHeld(t *testing.T, c *lab.Cluster) {
	t.Helper()
	ctx := testContext(t)
	for _, m := range c.Members {
		path := "/api/v3/profiles/" + itemProfile(0)
		for _, r := range []lab.Request{
			lab.Text("POST", "/api/v3/profiles", "", `{"Name":"refused"}`),
			lab.Text("POST", path+"/params/more", "", `1`),
			lab.Text("PATCH", "/api/v3/profiles", "", `{"Changes":[{"Profile":"`+itemProfile(0)+`","Key":"more","Now":1}]}`),
			{Method: "DELETE", Path: path},
		} {
			a := must[lab.Answer](t)(c.Do(ctx, m, r))
			refused(t, a, http.StatusServiceUnavailable, "migrating the data", "theseus system upgrade progress")
			if a.Header.Get("Retry-After") == "" {
				t.Errorf("%s %s has no retry time", r.Method, r.Path)
			}
		}
		for _, query := range []string{"", "?consistent=true"} {
			a, err := c.Do(ctx, m, get(path+query))
			answered(t, a, err, http.StatusOK)
		}
	}
}

// After three failed attempts, writes are allowed until an operator retries.
func TestMigration_FailsThreeTimes(t *testing.T) {
	t.Parallel()
	const name = "item-form-3"
	c := newCluster(t, nil)
	ctx := testContext(t)
	seedAllItems(t, c)
	load, held := heldLoad(t, c)
	m := c.Members[0]
	check(t, c.Staged(ctx, m, migrating(t, v110, name)))
	check(t, c.Run(ctx, m, `{"probation":"0s"}`))
	j := awaitMigration(t, c, m, name, "the third failure", func(j model.Job) bool { return j.State == model.JobFailed })

	if j.Attempts != 3 || !strings.Contains(j.Error, "fails on purpose") || j.Done >= allItems*9/10 || j.Checkpoint == "" {
		t.Errorf("the job is %+v", j)
	}
	s := must[lab.Status](t)(c.Status(ctx, m))
	if s.Status != "working" || s.WaitingFor == nil || !strings.Contains(s.WaitingFor.What, name) ||
		!strings.Contains(strings.Join(s.WaitingFor.Choices, "\n"), "theseus jobs run "+name) {
		t.Errorf("unexpected state %+v, waiting for %+v", s, s.WaitingFor)
	}
	if r := progress(t, c, m); r.State != "failed" || r.Percent != (allItems*9/10-itemsPerCheckpoint)*100/allItems || !strings.Contains(r.What, name) {
		t.Errorf("unexpected result: %+v", r)
	}
	for _, m := range c.Members {
		check(t, c.CreateProfile(ctx, m, "written-while-it-waits-"+m.Name))
	}
	byUser := *c
	byUser.Auth = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+c.Token))
	a, err := byUser.Do(ctx, followers(t, c)[0], lab.Text("POST", "/api/v0/jobs", "", `{"action":"`+name+`"}`))
	answered(t, a, err, http.StatusAccepted)
	if !strings.Contains(string(a.Body), `"id":"`+j.ID+`"`) {
		t.Errorf("unexpected response: %s", a.Body)
	}
	end := followed(t, c)

	if end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
	log := must[string](t)(c.CLI(ctx, m, "jobs", "log", j.ID))
	if !strings.Contains(log, "continues from checkpoint "+j.Checkpoint) {
		t.Errorf("resumed from the wrong place:\n%s", log)
	}
	movedOnce(t, c, m)
	if held.Load() == 0 {
		t.Error("no write of the load was held")
	}
	checkServedExcept(t, load, nil, m)
}

// In background mode two attempts fail, and the leader is killed in the third. Every item is migrated once.
func TestMigration_RetriesAndLostLeader(t *testing.T) {
	t.Parallel()
	const name = "item-wait-2"
	c := newCluster(t, nil)
	ctx := testContext(t)
	seedAllItems(t, c)
	later := archive(t, v120) // may need building
	load := must[*lab.Load](t)(c.StartLoad(ctx, loadPace))
	check(t, c.Staged(ctx, c.Members[0], migrating(t, v110, name)))
	check(t, c.Run(ctx, c.Members[0], `{"probation":"0s","mode":"background","throttle":`+pace+`}`))
	tr := startTrace(ctx, c)
	edits, enough := startEditor(ctx, c, &tr.done)
	until(t, c, c.Members[0], "the upgrade to finish", func(s lab.Status) bool { return s.Status == "finished" })
	m := followers(t, c)[0]
	awaitMigration(t, c, m, name, "the first failure", func(j model.Job) bool { return j.Attempts >= 1 })

	stillOpen(t, c, m, name, later)
	killed := loseLeader(t, c, name)
	m = allBut(c, killed)[0]
	j := awaitMigration(t, c, m, name, "the migration to be done", func(j model.Job) bool { return j.State.Over() })
	tr.stop(t)
	enough()

	triedThrice(t, c, m, j.ID)
	if r := progress(t, c, m); r.State != "done" || r.Percent != 100 || r.Done != allItems {
		t.Errorf("unexpected result: %+v", r)
	}
	if s := must[lab.Status](t)(c.Status(ctx, m)); s.Status != "finished" || s.Completed {
		t.Errorf("status without operator action: %+v", s)
	}
	if era := feature(t, c, m, "era"); era.Active {
		t.Errorf("before completion there is %+v", era)
	}
	a, err := c.Do(ctx, m, lab.Request{Method: "POST", Path: completePath})
	answered(t, a, err, http.StatusOK)
	if era := feature(t, c, m, "era"); !era.Active {
		t.Errorf("after completion there is %+v", era)
	}
	all := movedOnce(t, c, m)
	if err := edits.lost(all); err != nil || edits.taken == 0 {
		t.Errorf("of %d edits: %v", edits.taken, err)
	}
	checkServedExcept(t, load, killed, m)
	t.Logf("%d edits were taken, and %d met the migration", edits.taken, edits.faster)
}

// An item is written in the old format after the migration. Completion finds it and reruns the migration.
func TestMigration_RerunAtCompletion(t *testing.T) {
	t.Parallel()
	const name = "item-form-0"
	c := newCluster(t, single)
	ctx := testContext(t)
	seedAllItems(t, c)
	m := c.Members[0]
	check(t, c.Staged(ctx, m, migrating(t, v110, name)))
	check(t, c.Run(ctx, m, `{"probation":"0s","mode":"background"}`))
	first := awaitMigration(t, c, m, name, "the migration to be done", func(j model.Job) bool { return j.State.Over() })
	path := "/api/v3/profiles/" + itemProfile(7) + "/params/" + itemKey(7)
	a, err := c.Do(ctx, m, lab.Text("POST", path, "", `{"form":1,"n":707,"moves":0}`))
	answered(t, a, err, http.StatusOK)

	a = must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "POST", Path: completePath}))
	refused(t, a, http.StatusConflict, "final check of "+name, "1 items have the old form")
	second := awaitMigration(t, c, m, name, "the migration to run again", func(j model.Job) bool { return j.ID != first.ID && j.State.Over() })
	if first.State != model.JobDone || second.State != model.JobDone || second.Done != allItems {
		t.Errorf("the jobs are %+v and %+v", first, second)
	}
	a, err = c.Do(ctx, m, lab.Request{Method: "POST", Path: completePath})
	answered(t, a, err, http.StatusOK)
	movedOnce(t, c, m)
}

// stillOpen checks what is refused and what is served while data is unmigrated.
func stillOpen(t *testing.T, c *lab.Cluster, m *lab.Member, name, later string) {
	t.Helper()
	ctx := testContext(t)
	a := must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "POST", Path: completePath}))
	refused(t, a, http.StatusConflict, name, "%", "theseus system upgrade progress")
	if era := feature(t, c, m, "era"); era.Active || !strings.Contains(era.Reason, "1.1.0") {
		t.Errorf("while data is unmigrated there is %+v", era)
	}
	check(t, c.CreateProfile(ctx, m, "written-meanwhile"))
	refused(t, must[lab.Answer](t)(c.Stage(ctx, m, later)), http.StatusConflict, "the upgrade to 1.1.0 waits for", name, "before the next is staged")
	refused(t, must[lab.Answer](t)(c.Unstage(ctx, m)), http.StatusConflict, "the upgrade to 1.1.0 waits for", name, "before it is deleted")
}

const completePath = "/api/v3/system/upgrade/complete"

// A rollback ends the migration, and the previous version reads the partly migrated data. The next package
// can undo the migration entirely.
func TestMigration_EndedByRollback(t *testing.T) {
	t.Parallel()
	const name = "item-wait-0"
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	seedAllItems(t, c)
	load := must[*lab.Load](t)(c.StartLoad(ctx, loadPace))
	m := c.Members[0]
	check(t, c.Staged(ctx, m, migrating(t, v110, name)))
	check(t, c.Run(ctx, m, `{"probation":"0s","mode":"background","throttle":`+slow+`}`))
	j := awaitMigration(t, c, m, name, "some items to be moved", func(j model.Job) bool { return j.Done >= allItems/20 })

	asked(t, c, m, rollbackPath)
	back := until(t, c, m, "all to be back", func(s lab.Status) bool { return s.Status == "failed" })

	if back.Final != "rolled back to 1.0.0" || back.Back != model.BackDone {
		t.Errorf("status after rollback: %+v", back)
	}
	runs(t, c, before, v100, samePID)
	j = awaitMigration(t, c, m, name, "the job to be over", func(now model.Job) bool { return now.ID == j.ID && now.State.Over() })
	if j.State != model.JobCanceled || j.Attempts != 0 || j.Done >= allItems {
		t.Errorf("the job is %+v", j)
	}
	for _, m := range c.Members {
		awaitNoMigration(t, m)
		all := items(t, c, m)
		if n := inForm(all, 2); n < int(j.Done) || n > int(j.Done)+itemsPerCheckpoint {
			t.Errorf("%s has %d items in the new form, and the job moved %d", m.Name, n, j.Done)
		}
	}
	if r := progress(t, c, m); r.State == "running" {
		t.Errorf("unexpected result: %+v", r)
	}

	const undoes = "item-undo-0"
	a, err := c.Do(ctx, m, lab.Request{Method: "DELETE", Path: lab.StagePath})
	answered(t, a, err, http.StatusOK)
	check(t, c.Staged(ctx, m, migrating(t, v110, undoes)))
	if err := c.Run(ctx, m, quick); err == nil || !strings.Contains(err.Error(), name+" of 1.1.0 is unfinished") {
		t.Fatalf("the start of a package without the half-done migration: %v", err)
	}
	check(t, c.Run(ctx, m, `{"probation":"0s","mode":"background","ignore":["migrations"],"throttle":`+fast+`}`))
	awaitMigration(t, c, m, undoes, "some items to be moved again", func(j model.Job) bool { return j.Done >= allItems/10 })
	asked(t, c, m, rollbackPath)
	back = until(t, c, m, "all to be rolled back again", func(s lab.Status) bool { return s.Status == "failed" })
	if back.Back != model.BackDone || !strings.Contains(strings.Join(back.Transcript, "\n"), undoes+": moved back") {
		t.Errorf("status after rollback: %+v", back)
	}
	for _, m := range c.Members {
		if n := inForm(items(t, c, m), 1); n != allItems {
			t.Errorf("%s has %d of %d items in the old form", m.Name, n, allItems)
		}
	}
	checkServedExcept(t, load, nil, m)
}

// fast is a rate at which a migration takes a second or two.
var fast = fmt.Sprint(allItems)

func TestMigration_VerifyWhileUnderWay(t *testing.T) {
	t.Parallel()
	m := newMigrator(t, single)
	for _, profile := range []string{"ran", "hold-form", "hold-drop"} {
		m.exits(0, []string{"profiles", "create", profile})
	}
	awaitState := func(state string) {
		check(t, lab.Until(testContext(t), "the state "+state, func() (bool, error) {
			return strings.Contains(m.exits(0, upgradeArgs("progress")), "state "+state), nil
		}))
	}
	m.exits(0, upgradeArgs("stage", m.pack("1.1.0", "", "form:migrate", "drop:contract")))
	m.exits(0, upgradeArgs("start", "--probation", "0s", "--mode", "background"))
	m.await("the last turn", func(s lab.Status) bool { return s.Status == "finished" })
	m.exits(6, upgradeArgs("verify"), "migrating: the migration form of 1.1.0 has not finished")

	m.exits(0, []string{"profiles", "destroy", "hold-form"})
	awaitState("done")
	m.exits(0, upgradeArgs("verify"))

	m.exits(0, upgradeArgs("complete"))
	m.exits(6, upgradeArgs("verify"), "the migration drop of 1.1.0 has not finished")
	m.exits(0, []string{"profiles", "destroy", "hold-drop"})
	awaitState("completed")
	m.exits(0, upgradeArgs("verify"))
}

// A migration that is unstaged half done stays on record, until its old package has run it.
func TestMigration_UnstagedHalfDone(t *testing.T) {
	t.Parallel()
	const unfinished = "the migration form of 1.1.0 is unfinished"
	m := newMigrator(t, single)
	m.exits(0, []string{"profiles", "create", "ran"})
	m.exits(0, []string{"profiles", "create", "fail-form"})
	withForm, patch := m.pack("1.1.0", "", "form:migrate", "drop:contract"), m.pack("1.1.1", "")

	m.exits(0, upgradeArgs("stage", withForm))
	m.exits(0, atOnce("start"))
	m.await("the third failure", func(s lab.Status) bool { return s.NeedsOperator && s.Status == "working" })
	m.exits(0, upgradeArgs("unstage"))
	check(t, lab.Until(testContext(t), "the upgrade to be deleted", func() (bool, error) {
		a, err := m.c.Do(testContext(t), m.c.Members[0], get(lab.StatusPath))
		return a.Status == 404, err
	}))
	m.exits(6, upgradeArgs("verify"), unfinished, "upgrade with the package of 1.1.0")

	m.exits(6, atOnce(patch), unfinished, "1.1.1 needs it")
	m.exits(0, atOnce(patch, "--ignore", "migrations"))
	m.awaitCompletion()
	m.exits(6, upgradeArgs("verify"), unfinished, "stage the package of 1.1.0", "theseus jobs run form")
	m.exits(0, upgradeArgs("status"), unfinished)
	m.exits(0, []string{"status", "-o", "table"}, unfinished)

	m.exits(0, []string{"profiles", "destroy", "fail-form"})
	m.exits(0, upgradeArgs("stage", withForm))
	m.exits(0, upgradeArgs("status"), "staged only for its migrations", "theseus jobs run form")
	m.exits(6, atOnce("start"), "staged only for its migrations")
	m.exits(6, []string{"jobs", "run", "drop"}, "drop is not due", "theseus jobs run form")
	m.exits(0, []string{"jobs", "run", "form", "--follow"})
	m.exits(6, upgradeArgs("verify"), "the migration drop of 1.1.0 has not run")
	m.exits(0, []string{"jobs", "run", "drop", "--follow"})
	m.ran(`{"drop":"1.1.0","form":"1.1.0"}`)
	m.exits(0, upgradeArgs("progress"), "state done", "theseus system upgrade unstage")
	m.exits(0, upgradeArgs("unstage"))
	m.exits(0, upgradeArgs("verify"), "1.1.1")

	needy := m.pack("1.2.0", "requires:\n  migrations: {form: 1.1.0, size: 1.1.2}\n")
	if out := m.exits(6, atOnce(needy), "the migration size of 1.1.2 has not run"); strings.Contains(out, "migration form") {
		t.Errorf("the data has had the migration form: %s", out)
	}
}

// In "complete" mode, a migration blocks other writes. The test injects the same faults as in background
// mode.
func TestMigration_CompleteModeBlocksWrites(t *testing.T) {
	t.Parallel()
	const name = "item-wait-2"
	c := newCluster(t, nil)
	ctx := testContext(t)
	seedAllItems(t, c)
	load, held := heldLoad(t, c)
	check(t, c.Staged(ctx, c.Members[0], migrating(t, v110, name)))
	check(t, c.Run(ctx, c.Members[0], `{"probation":"0s","throttle":`+pace+`}`))
	tr := startTrace(ctx, c)
	m := c.Members[0]
	awaitMigration(t, c, m, name, "the first failure", func(j model.Job) bool { return j.Attempts >= 1 })

	writesHeld(t, c)
	if s := must[lab.Status](t)(c.Status(ctx, m)); s.Status != "working" || s.Completed || s.WaitingFor == nil || !strings.Contains(s.WaitingFor.What, name) {
		t.Errorf("status during the migration: %+v, waiting for %+v", s, s.WaitingFor)
	}
	killed := loseLeader(t, c, name)
	m = allBut(c, killed)[0]
	j := awaitMigration(t, c, m, name, "the migration to be done", func(j model.Job) bool { return j.State.Over() })
	end := followed(t, c)
	tr.stop(t)

	triedThrice(t, c, m, j.ID)
	if end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
	if era := feature(t, c, m, "era"); !era.Active {
		t.Errorf("after completion there is %+v", era)
	}
	for _, m := range c.Members {
		check(t, c.CreateProfile(ctx, m, "written-after-"+m.Name))
	}
	movedOnce(t, c, m)
	if held.Load() == 0 {
		t.Error("no write of the load was held")
	}
	checkServedExcept(t, load, killed, m)
}
