//go:build thorough

package e2e

import (
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestUnstage_DuringRollout(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	m := followers(t, c)[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	check(t, c.Run(ctx, m, `{"probation":"10s"}`))
	check(t, lab.Until(ctx, "a member to be on probation", func() (bool, error) { return c.AnyInStep(ctx, m, model.StepProbation) }))

	a, err := c.Unstage(ctx, m)
	answered(t, a, err, http.StatusAccepted)

	check(t, lab.Until(ctx, "the upgrade to be cleared", func() (bool, error) {
		a, err := c.Do(ctx, m, get(lab.StatusPath))
		return a.Status == http.StatusNotFound, err
	}))
	after := must[lab.Snapshot](t)(c.Look(ctx))
	versions := map[string]int{}
	for _, r := range after.Members {
		versions[r.Version]++
	}
	if diff := cmp.Diff(map[string]int{"1.0.0": 2, "1.1.0": 1}, versions); diff != "" {
		t.Errorf("the step under way did not end, or another began: %s", diff)
	}
	for _, m := range c.Members {
		check(t, lab.Until(ctx, m.Name+" to drop the archive", func() (bool, error) { return len(archives(t, m)) == 0, nil }))
	}
}

func TestUpgrade_AllMembersKilled(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := followers(t, c)[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	check(t, c.Run(ctx, m, quick))
	check(t, lab.Until(ctx, "a member to be on probation", func() (bool, error) { return c.AnyInStep(ctx, m, model.StepProbation) }))

	check(t, c.Stop(ctx))
	for _, m := range c.Members {
		check(t, m.Start())
	}

	if end := followed(t, c); end.Status != string(model.PhaseFinished) {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, anyPID)
}
