//go:build thorough

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestSupervisor_BadBuildReverted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.Prepare = 1, exiting })
	ctx := testContext(t)
	m, before, had := c.Members[0], must[lab.Snapshot](t)(c.Look(ctx)), capabilities(t, c)
	check(t, c.Staged(ctx, m, fullArchive(t, lab.Build{Version: "1.1.0", Fault: "exit"})))
	s := supervise(ctx, m)
	t.Cleanup(s.stop)
	check(t, c.Run(ctx, m, endless))

	end := followed(t, c)

	if end.Status != "failed" || !strings.Contains(end.Final, "died 3 times") {
		t.Errorf("the upgrade ended %+v", end)
	}
	check(t, m.AwaitReady(ctx))
	runs(t, c, before, v100, anyPID)
	copyOf(t, cliOf(m), filepath.Join(binaries(t, v100), "theseus"))
	if diff := cmp.Diff(had, capabilities(t, c)); diff != "" {
		t.Errorf("capabilities are not as before: %s", diff)
	}
}
