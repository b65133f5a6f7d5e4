//go:build thorough

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The rollout halts, and the member on which the new version is broken reverts automatically.
func TestHaltedRollout_RevertsBrokenMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := c.Members[0]
	check(t, c.Staged(ctx, m, archive(t, lab.Build{Version: "1.1.0", Fault: "shadow"})))
	check(t, c.Run(ctx, m, `{"probation":"0s"}`))

	end := until(t, c, m, "its first member to be back", func(s lab.Status) bool { return s.InStep("reverted") == 1 })

	if order := turns(end.Transcript); end.Status != "failed" || end.Back != "" || len(order) != 2 || order[0] != order[1] || !strings.Contains(end.Final, "its writes are lost") {
		t.Errorf("upgrade ended as %+v", end)
	}
	runs(t, c, before, v100, samePID)
	again := must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "POST", Path: lab.RunPath}))
	refused(t, again, http.StatusConflict, "this build failed before", "its writes are lost", "--force")
	for _, through := range c.Members {
		check(t, c.CreateProfile(ctx, through, "kept-by-"+through.Name))
		a, err := c.Do(ctx, m, get("/api/v3/profiles/kept-by-"+through.Name+"?consistent=true"))
		answered(t, a, err, http.StatusOK)
	}
}
