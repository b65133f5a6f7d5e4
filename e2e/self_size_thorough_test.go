//go:build thorough

package e2e

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// With one or two voters, a restart loses quorum. The member continues the upgrade from its local records.
func TestUpgrade_WithoutSpareVoter(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 2} { // members
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			c := newCluster(t, func(p *lab.Plan) { p.Size = size })
			ctx := testContext(t)
			before := must[lab.Snapshot](t)(c.Look(ctx))
			check(t, c.Staged(ctx, c.Members[0], archive(t, v110)))
			check(t, c.Run(ctx, c.Members[0], quick))
			if end := followed(t, c); end.Status != "finished" {
				t.Errorf("the upgrade ended %+v", end)
			}
			runs(t, c, before, v110, samePID)
		})
	}
}
