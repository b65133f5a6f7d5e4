//go:build thorough

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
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

// The old version cannot read the new version's data. The first member reports this before a second is
// upgraded, and a rollback restarts no member.
func TestCanary_OldVersionCannotReadNewData(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	bad := lab.Build{Version: "1.1.0", Fault: "oneway"}
	archive(t, bad) // build it before the load starts
	load := must[*lab.Load](t)(c.StartLoad(testContext(t), loadPace))

	end := upgraded(t, c, bad, `{"probation":"0s","onFailure":"rollback"}`)

	load.Stop()
	const want = "cannot be rolled back to 1.0.0"
	if end.Status != "failed" || end.Back != "failed" || !strings.Contains(end.Final, want) || len(turns(end.Transcript)) != 1 {
		t.Errorf("upgrade ended as %+v", end)
	}
	if err := load.Lost(testContext(t), c.Members[0]); err != nil {
		t.Error(err)
	}

	// Follow the suggested remedy.
	first, ctx := c.Named(turns(end.Transcript)[0]), testContext(t)
	if w := end.WaitingFor; w == nil || !strings.Contains(w.Choices[0], "named resync in the data directory of "+first.Name) {
		t.Errorf("unexpected actions: %+v", w)
	}
	check(t, os.WriteFile(filepath.Join(first.Data(), "resync"), nil, 0o600))
	check(t, first.Stop(ctx))
	check(t, first.Start())
	check(t, first.AwaitReady(ctx))
	asked(t, c, first, rollbackPath)
	until(t, c, first, "its first member to be back", func(s lab.Status) bool { return s.Back == model.BackDone })
}
