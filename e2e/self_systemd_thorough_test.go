//go:build thorough

package e2e

import (
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Only the unit's capabilities let the members bind their port.
func TestSystemd_OneKillDoesNotRevert(t *testing.T) {
	t.Parallel()
	const grant = "CAP_NET_BIND_SERVICE"
	c, s := underSystemd(t, func(p *lab.Plan) { p.APIPort, p.Prepare = 445, setcap("cap_net_bind_service=ep") },
		"CapabilityBoundingSet="+grant, "AmbientCapabilities="+grant)
	ctx := testContext(t)
	before, effective := must[lab.Snapshot](t)(c.Look(ctx)), effective(t, c)
	check(t, c.Staged(ctx, c.Members[0], unsigned(t, v110)))
	check(t, c.Run(ctx, c.Members[0], `{"probation":"5s"}`))
	var killed *lab.Member
	check(t, lab.Until(ctx, "a member in probation", func() (bool, error) {
		status, err := c.Status(ctx, c.Members[0])
		for _, n := range status.Nodes {
			if n.Step == string(model.StepProbation) {
				killed = c.Named(n.Name)
			}
		}
		return killed != nil, err
	}))
	check(t, killed.Signal(syscall.SIGKILL))

	end := followed(t, c)

	if end.Status != "finished" {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, anyPID)
	if diff := cmp.Diff(effective, effectiveOf(t, c)); diff != "" {
		t.Errorf("effective capabilities are not as before: %s", diff)
	}
	for _, m := range c.Members {
		want := "0"
		if m == killed {
			want = "1"
		}
		if got := property(t, s, m, "NRestarts"); got != want {
			t.Errorf("systemd has started %s again %s times, want %s", m.Name, got, want)
		}
	}
}

func TestSystemd_Watchdog(t *testing.T) {
	t.Parallel()
	c, s := underSystemd(t, nil, shortWatchdog, "TimeoutAbortSec=1s")
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := followers(t, c)[0]
	check(t, m.Signal(syscall.SIGSTOP))
	check(t, lab.Until(ctx, "systemd to start it again", func() (bool, error) {
		n, err := s.Property(ctx, unit(m), "NRestarts")
		return n == "1", err
	}))
	check(t, m.AwaitReady(ctx))
	active(t, s, m)
	after := must[lab.Snapshot](t)(c.Look(ctx))
	for name, was := range before.Members {
		if same := after.Members[name].PID == was.PID; same == (name == m.Name) {
			t.Errorf("%s was process %d and is %d", name, was.PID, after.Members[name].PID)
		}
	}
}
