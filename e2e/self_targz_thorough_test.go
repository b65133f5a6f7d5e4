//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestStage_TarGzNamedZip(t *testing.T) {
	t.Parallel()
	c := newCluster(t, single)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := c.Members[0]
	check(t, c.Staged(ctx, m, tarGzPackage(t, v110, "release")))
	check(t, c.Run(ctx, m, quick))
	if end := followed(t, c); end.Status != string(model.PhaseFinished) || end.To != "1.1.0" {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, samePID)
}
