//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// Checks each member's safe-to-stop answer by stopping it, at several cluster sizes and with one member down.
func TestSafeToStop_ClusterSizes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	for {
		size := len(c.Members)
		stopEach(t, c, c.Members)
		if last := c.Members[size-1]; size >= 3 {
			check(t, last.Stop(ctx))
			stopEach(t, c, c.Members[:size-1])
			check(t, last.Start())
			check(t, last.AwaitReady(ctx))
		}
		if size == largestStopped {
			return
		}
		m := extraMember(t, c)
		check(t, c.Join(ctx, m))
		c.Members = append(c.Members, m)
	}
}
