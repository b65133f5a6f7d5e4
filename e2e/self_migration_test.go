package e2e

import (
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

// checkServedExcept checks that only clients of the killed member saw failures, and that no write is lost.
func checkServedExcept(t *testing.T, load *lab.Load, killed, m *lab.Member) {
	t.Helper()
	tallies := load.Stop()
	if tallies.Requests() == 0 {
		t.Error("there was no load")
	}
	for _, tally := range tallies {
		if tally.Failed > 0 && (killed == nil || tally.Addr != killed.API) {
			t.Errorf("%d of %d requests of %s failed: %v", tally.Failed, tally.Requests, tally.Client, tally.Failures)
		}
	}
	if err := load.Lost(testContext(t), m); err != nil {
		t.Error(err)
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
