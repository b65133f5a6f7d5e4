//go:build thorough

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// awaitJob waits until the predicate fits returns true for the job.
func awaitJob(t *testing.T, c *lab.Cluster, m *lab.Member, id, what string, fits func(model.Job) bool) (j model.Job) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, what, func() (bool, error) {
		err := c.Get(ctx, m, "/api/v3/jobs/"+id, &j)
		return err == nil && fits(j), nil
	}))
	return j
}

// A frozen member makes the verify job fail three times while leadership moves. Then it is retried manually.
func TestJob_RetriesAcrossLeaders(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	leader := leaderOf(t, c, c.Members[0])
	rest := allBut(c, leader)
	down, next := rest[0], rest[1]
	check(t, down.Signal(syscall.SIGSTOP))
	var j model.Job
	a := must[lab.Answer](t)(c.Do(ctx, next, lab.Text("POST", "/api/v3/jobs", "", `{"action":"verify"}`)))
	check(t, json.Unmarshal(a.Body, &j))
	awaitJob(t, c, leader, j.ID, "the job to fail once", func(j model.Job) bool { return j.Attempts == 1 })
	moved := must[lab.Answer](t)(c.Do(ctx, leader, lab.Text("POST", "/api/v3/system/consensus/transfer", "", `{"to":"`+next.Name+`"}`)))
	if moved.Status != http.StatusAccepted {
		t.Fatalf("hand leadership over: %d %s", moved.Status, moved.Body)
	}

	j = awaitJob(t, c, leader, j.ID, "the job to wait for a person", func(j model.Job) bool { return j.State == model.JobFailed })

	text := strings.Join(j.Log, "\n")
	if j.Attempts != 3 || !strings.Contains(text, next.Name+" continues") || !strings.Contains(text, down.Name+": ") {
		t.Errorf("the job is %+v", j)
	}
	refused(t, must[lab.Answer](t)(c.Do(ctx, next, lab.Text("POST", "/api/v3/jobs", "", `{"action":"metadatastoremigration"}`))), 422, "unknown action")
	check(t, down.Signal(syscall.SIGCONT))
	check(t, down.AwaitReady(ctx))
	c.Auth = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+c.Token))
	again := must[lab.Answer](t)(c.Do(ctx, down, lab.Text("POST", "/api/v0/jobs", "application/json", `{"action": "verify"}`)))
	if again.Status != http.StatusAccepted || !strings.Contains(string(again.Body), `"id":"`+j.ID+`"`) {
		t.Errorf("triggered by hand: %d %s", again.Status, again.Body)
	}
	shown := must[string](t)(c.CLI(ctx, down, "jobs", "log", j.ID, "--follow"))
	j = awaitJob(t, c, down, j.ID, "the job to be done", func(j model.Job) bool { return j.State == model.JobDone })
	if lines := strings.Count(shown, "\n"); j.Done != 3 || lines != len(j.Log) || !strings.Contains(shown, down.Name+": wrote and read on 1.0.0") {
		t.Errorf("%d lines were printed of %+v", lines, j)
	}
}
