package e2e

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestBlackout_RefusesUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, single)
	ctx, m := testContext(t), c.Members[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	must[string](t)(c.CLI(ctx, m, "blackout", "set", "launch", "--until", "3d"))
	_, err := c.CLI(ctx, m, "system", "upgrade", "start")
	wantWords(t, unwrapped(fmt.Sprint(err)), "blackout launch", "--ignore blackout")
	check(t, c.Run(ctx, m, `{"ignore": ["blackout"], "probation": "0s"}`))
	check(t, lab.Until(ctx, "the upgrade to finish", func() (bool, error) {
		s, err := c.Status(ctx, m)
		return s.Status == "finished", err
	}))
}
