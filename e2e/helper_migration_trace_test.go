package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const progressPath = "/api/v3/system/upgrade/progress"

// trace records the migration progress that members report at each poll.
type trace struct {
	cluster *lab.Cluster
	done    atomic.Int64 // at the last poll

	cancel  context.CancelFunc
	wait    sync.WaitGroup
	reports []model.MigrationReport // owned by the polling goroutine until it stops
}

// startTrace polls until stop is called. It rotates through the members, since one may be down.
func startTrace(ctx context.Context, c *lab.Cluster) *trace {
	tr := &trace{cluster: c}
	ctx, tr.cancel = context.WithCancel(ctx)
	tr.wait.Go(func() {
		tick := time.NewTicker(lab.LookEvery)
		defer tick.Stop()
		for n := 0; ctx.Err() == nil; n++ {
			tr.look(ctx, c.Members[n%len(c.Members)])
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
	})
	return tr
}

func (tr *trace) look(ctx context.Context, m *lab.Member) {
	ctx, cancel := context.WithTimeout(ctx, lab.StaleAfter)
	defer cancel()
	var r model.MigrationReport
	if tr.cluster.Get(ctx, m, progressPath+"?consistent=true", &r) == nil {
		tr.reports = append(tr.reports, r)
		tr.done.Store(r.Done)
	}
}

// stop ends the polling, and checks that progress never fell by more than one checkpoint and that each report
// is consistent.
func (tr *trace) stop(t *testing.T) {
	t.Helper()
	tr.cancel()
	tr.wait.Wait()
	var furthest int64
	states := map[string]int{}
	for _, r := range tr.reports {
		states[r.State]++
		furthest = max(furthest, r.Done)
		if r.Done < furthest-itemsPerCheckpoint {
			t.Errorf("after %d items were done, the report is %+v", furthest, r)
		}
		if r.Total != 0 && r.Total != allItems || r.Done > allItems || r.Percent < 0 || r.Percent > 100 {
			t.Errorf("unexpected result: %+v", r)
		}
		if r.Percent == 100 && r.State != "done" && r.State != "completed" {
			t.Errorf("report before the end: %+v", r)
		}
	}
	if states["running"] == 0 || furthest < itemsPerCheckpoint {
		t.Errorf("observed states %v, highest progress %d", states, furthest)
	}
	t.Logf("looked %d times, at the states %v", len(tr.reports), states)
}

// progress returns m's migration report.
func progress(t *testing.T, c *lab.Cluster, m *lab.Member) (r model.MigrationReport) {
	t.Helper()
	check(t, c.Get(testContext(t), m, progressPath+"?consistent=true", &r))
	return r
}

// awaitMigration waits until the predicate fits returns true for a migration's newest job.
func awaitMigration(t *testing.T, c *lab.Cluster, m *lab.Member, name, what string, fits func(model.Job) bool) (found model.Job) {
	t.Helper()
	ctx := testContext(t)
	err := lab.Until(ctx, what, func() (bool, error) {
		var all []model.Job
		if err := c.Get(ctx, m, "/api/v3/jobs", &all); err != nil {
			return false, err
		}
		for _, j := range all { // the newest first
			if j.Action == name {
				found = j
				return fits(j), nil
			}
		}
		return false, fmt.Errorf("there is no job of %s", name)
	})
	if err != nil {
		t.Fatalf("%v; it is %+v", err, found)
	}
	return found
}

// children are the processes that run a migration for m.
func children(t *testing.T, m *lab.Member) (pids []string) {
	t.Helper()
	return processesWith(t, "THESEUS_MIGRATION=", "THESEUS_ENDPOINT="+m.Endpoint()+"\x00")
}

// processesWith returns the processes that have environment variables with these prefixes.
func processesWith(t *testing.T, variables ...string) (pids []string) {
	t.Helper()
	environs := must[[]string](t)(filepath.Glob("/proc/[0-9]*/environ"))
	for _, path := range environs {
		raw, err := os.ReadFile(path)
		if err != nil {
			continue // the process has exited meanwhile
		}
		env := "\x00" + string(raw)
		if !slices.ContainsFunc(variables, func(v string) bool { return !strings.Contains(env, "\x00"+v) }) {
			pids = append(pids, path)
		}
	}
	return pids
}

// awaitNoMigration waits until no migration runs for m.
func awaitNoMigration(t *testing.T, m *lab.Member) {
	t.Helper()
	check(t, lab.Until(testContext(t), "the migration of "+m.Name+" to be gone", func() (bool, error) { return len(children(t, m)) == 0, nil }))
}
