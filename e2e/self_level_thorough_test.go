//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// The build has a higher version, but a lower protocol level than the cluster.
func TestCheck_LowerProtocolLevel(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Bin = binaries(t, v110) })
	before := must[lab.Snapshot](t)(c.Look(testContext(t)))
	end := upgraded(t, c, behind, quick)
	if end.Status != string(model.PhaseFailed) || !strings.Contains(end.Final, "level") || len(turns(end.Transcript)) != 0 {
		t.Errorf("upgrade ended as %+v", end)
	}
	runs(t, c, before, v110, samePID)
}
