package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// checkVerify runs verify through each member, given only that member's address.
func checkVerify(t *testing.T, c *lab.Cluster, version string) {
	t.Helper()
	ctx := testContext(t)
	for _, m := range c.Members {
		said, err := c.CLI(ctx, c.Members[0], "system", "upgrade", "verify", "--via", m.Name, "-o", "table")
		if err != nil {
			t.Errorf("verify through %s: %v\n%s", m.Name, err, said)
		}
	}
	var r model.VerifyReport
	check(t, c.Get(ctx, c.Members[0], "/api/v3/system/upgrade/verify", &r))
	if !r.OK || r.Version != version || r.Cluster != version || !strings.HasPrefix(r.Archive, "sha256:") || len(r.Members) != len(c.Members) {
		t.Errorf("verified %+v", r)
	}
	for _, m := range r.Members {
		if !m.Wrote || !m.Read || m.Version != version {
			t.Errorf("verified %+v", m)
		}
	}
}

// checkServedExcept checks that only clients of the killed member saw failures, and that no write is lost.
func checkServedExcept(t *testing.T, load *lab.Load, killed, m *lab.Member) {
	t.Helper()
	tallies := load.Stop()
	if tallies.Requests() == 0 {
		t.Error("there was no load")
	}
	for _, tally := range tallies {
		if tally.Failed > 0 && (killed == nil || tally.Addr != killed.API) {
			t.Errorf("%d of %d requests of %s failed: %v", tally.Failed, tally.Requests, tally.Client, tally.Failures)
		}
	}
	if err := load.Lost(testContext(t), m); err != nil {
		t.Error(err)
	}
}
