//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestBlackout_HoldsScheduledUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx, m := testContext(t), c.Members[0]
	theseus := func(args string) string { return unwrapped(must[string](t)(c.CLI(ctx, m, strings.Fields(args)...))) }
	check(t, c.Staged(ctx, m, archive(t, v110)))
	check(t, c.Run(ctx, m, fmt.Sprintf(`{"at": %q, "probation": "0s", "deadline": "1m"}`, time.Now().Add(time.Minute).Format(time.RFC3339))))
	theseus("blackout set launch --until 3d")
	time.Sleep(3 * time.Minute) // beyond its start and its deadline
	wantWords(t, theseus("run why"), "blackout launch")
	if out, err := c.CLI(ctx, m, "host", "reboot", "--dry-run"); !strings.Contains(fmt.Sprint(out, err), "blackout launch") {
		t.Errorf("another run does not reach its own checks: %s%v", out, err)
	}
	theseus("blackout remove launch")
	check(t, lab.Until(ctx, "the upgrade to finish", func() (bool, error) {
		s, err := c.Status(ctx, m)
		return s.Status == "finished", err
	}))
}
