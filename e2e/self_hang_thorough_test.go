//go:build thorough

package e2e

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// A frozen process looks like a hung build, so the build is reverted and recorded as bad. A forced run then
// installs it anyway.
func TestProbation_FrozenBuildRevertedButCanBeForced(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Prepare = setcap(caps) })
	ctx := testContext(t)
	before, had := must[lab.Snapshot](t)(c.Look(ctx)), capabilities(t, c)
	m := followers(t, c)[0]
	load := must[*lab.Load](t)(c.StartWriters(ctx, loadPace))
	check(t, c.Staged(ctx, m, archive(t, v110)))
	check(t, c.Run(ctx, m, endless))
	victim := inProbation(t, c)
	p, _ := victim.Daemon()
	check(t, syscall.Kill(p.PID, syscall.SIGSTOP))

	end := followed(t, c)

	checkReverted(t, c, end, "stopped sending heartbeats")
	load.Stop()
	if err := load.Lost(ctx, victim); err != nil {
		t.Error(err)
	}
	runs(t, c, before, v100, anyPID)
	if diff := cmp.Diff(had, capabilities(t, c)); diff != "" {
		t.Errorf("capabilities are not as before: %s", diff)
	}
	if !strings.Contains(end.Final, victim.Name) {
		t.Errorf("the final message %q lacks %s", end.Final, victim.Name)
	}
	a := must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", quick)))
	refused(t, a, http.StatusConflict, "failed before")
	check(t, c.Run(ctx, m, `{"probation":"1s","force":true}`))
	if end := followed(t, c); end.Status != "finished" {
		t.Errorf("forced, the upgrade ended %+v", end)
	}
}

// inProbation waits for a member to be on probation, and returns it.
func inProbation(t *testing.T, c *lab.Cluster) *lab.Member {
	t.Helper()
	ctx := testContext(t)
	var out *lab.Member
	check(t, lab.Until(ctx, "a member in probation", func() (bool, error) {
		s, err := c.Status(ctx, c.Members[0])
		for _, n := range s.Nodes {
			if n.Step == string(model.StepProbation) {
				out = c.Named(n.Name)
			}
		}
		return out != nil, err
	}))
	return out
}
