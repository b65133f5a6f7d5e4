package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const (
	pausePath    = "/api/v3/system/upgrade/pause"
	resumePath   = "/api/v3/system/upgrade/resume"
	rollbackPath = "/api/v3/system/upgrade/rollback"
)

// asked posts to path through m and requires success.
func asked(t *testing.T, c *lab.Cluster, m *lab.Member, path string) {
	t.Helper()
	a, err := c.Do(testContext(t), m, lab.Request{Method: "POST", Path: path})
	answered(t, a, err, http.StatusAccepted)
}

// until waits for a status that satisfies the predicate.
func until(t *testing.T, c *lab.Cluster, m *lab.Member, what string, fits func(lab.Status) bool) (s lab.Status) {
	t.Helper()
	ctx := testContext(t)
	err := lab.Until(ctx, what, func() (bool, error) {
		now, err := c.Status(ctx, m)
		if err == nil {
			s = now
		}
		return err == nil && fits(s), nil
	})
	if err != nil {
		t.Fatalf("%v; it was %s, waiting for %+v:\n%s", err, s.Status, s.WaitingFor, strings.Join(s.Transcript, "\n"))
	}
	return s
}

func TestHold_RollbackAndRerun(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Prepare = setcap(caps) })
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	had := capabilities(t, c)
	m := followers(t, c)[0]
	load := must[*lab.Load](t)(c.StartLoad(ctx, loadPace))
	check(t, c.Staged(ctx, m, archive(t, v110)))

	check(t, c.Run(ctx, m, `{"probation":"0s","hold":true}`))
	held := until(t, c, m, "the upgrade to be held", func(s lab.Status) bool { return s.Status == "finished" })
	if held.Completed || held.WaitingFor == nil || !strings.Contains(held.WaitingFor.What, "hold") || !held.Proof.WayBack {
		t.Errorf("held status: %+v", held)
	}
	runs(t, c, before, v110, samePID)
	if era := feature(t, c, m, "era"); era.Active || !strings.Contains(era.Reason, "until the upgrade to 1.1.0 is completed") {
		t.Errorf("before completion there is %+v", era)
	}
	asked(t, c, m, rollbackPath)
	back := until(t, c, m, "all to be back", func(s lab.Status) bool { return s.Status == "failed" })

	if back.Final != "rolled back to 1.0.0" || back.Back != model.BackDone {
		t.Errorf("status after rollback: %+v", back)
	}
	runs(t, c, before, v100, samePID)
	if diff := cmp.Diff(had, capabilities(t, c)); diff != "" {
		t.Errorf("capabilities are not as before: %s", diff)
	}
	leader := leaderOf(t, c, m)
	if order := turns(back.Transcript); len(order) != 6 || leader.Name == order[5] {
		t.Errorf("the members went in the order %v, and %s leads", order, leader.Name)
	}

	check(t, c.Run(ctx, m, `{"probation":"0s"}`))
	again := followed(t, c)
	tallies := load.Stop()
	if again.Status != "finished" || !again.Completed {
		t.Errorf("the second upgrade ended as %+v", again)
	}
	runs(t, c, before, v110, samePID)
	if era := feature(t, c, m, "era"); !era.Active {
		t.Errorf("after completion there is %+v", era)
	}
	if tallies.Failed() != 0 || tallies.Requests() == 0 {
		t.Errorf("%d of %d requests failed: %v", tallies.Failed(), tallies.Requests(), tallies.Failures())
	}
	if err := load.Lost(ctx, m); err != nil {
		t.Error(err)
	}
	a := must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "POST", Path: rollbackPath}))
	refused(t, a, http.StatusConflict, "completed", "cannot be rolled back any more")
}

// feature returns m's state of the named feature.
func feature(t *testing.T, c *lab.Cluster, m *lab.Member, name string) model.Feature {
	t.Helper()
	var all []model.Feature
	check(t, c.Get(testContext(t), m, "/api/v3/features?consistent=true", &all))
	i := slices.IndexFunc(all, func(f model.Feature) bool { return f.Name == name })
	if i < 0 {
		t.Fatalf("%s is not among %+v", name, all)
	}
	return all[i]
}
