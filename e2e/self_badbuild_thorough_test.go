//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestBadBuild_RefusedInCheck(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	before := must[lab.Snapshot](t)(c.Look(testContext(t)))

	end := upgraded(t, c, lab.Build{Version: "1.1.0", Fault: "badstate"}, quick)

	if end.Status != "failed" || !strings.Contains(end.Final, "cannot read members") {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v100, samePID)
}
