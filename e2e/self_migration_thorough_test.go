//go:build thorough

package e2e

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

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
