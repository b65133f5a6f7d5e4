//go:build thorough

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// A package may allow upgrades from a release line that the version rules forbid, starting at a minimum
// version.
func TestUpgrade_PackageMayAllowSkippingVersion(t *testing.T) {
	t.Parallel()
	c := newCluster(t, single)
	ctx := testContext(t)
	m := c.Members[0]
	before := must[lab.Snapshot](t)(c.Look(ctx))
	a := must[lab.Answer](t)(c.Stage(ctx, m, packageWithManifest(t, v120, "")))
	refused(t, a, http.StatusUnprocessableEntity, "n1: 1.0.0 → 1.2.0 skips a minor version: upgrade to 1.1.x first")
	a = must[lab.Answer](t)(c.Stage(ctx, m, packageWithManifest(t, v120, "reachable: {from: 1.0.7, skips: [1.0]}\n")))
	refused(t, a, http.StatusUnprocessableEntity, "n1: ", "1.0.7")

	check(t, c.Staged(ctx, m, packageWithManifest(t, v120, "reachable: {skips: [1.0]}\n")))
	check(t, c.Run(ctx, m, quick))
	end := followed(t, c)

	if end.Status != "finished" || !end.Completed || !strings.Contains(strings.Join(end.Transcript, "\n"), "backup") {
		t.Errorf("upgrade ended as %+v", end)
	}
	runs(t, c, before, v120, samePID)
	check(t, m.Stop(ctx))
	check(t, m.Start()) // it now starts on a version that the rules would otherwise forbid
	check(t, m.AwaitReady(ctx))
}
