//go:build thorough

package e2e

import (
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// An older member leads if none at the minimum leader version is available (rule S8).
func TestOlderLeader_LeadsIfNoNewerIsAvailable(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 5 })
	ctx := testContext(t)
	old := leaderOf(t, c, c.Members[0])
	newer := done(c, heldAfter(t, c, old, `{"probation":"0s","holdAfter":2}`))
	check(t, c.Transfer(ctx, newer[0]))
	check(t, lab.Until(ctx, "the floor to be on record", func() (bool, error) { return logged(newer[0], "the minimum leader version is 1.1.0") }))

	for _, m := range newer {
		check(t, m.Kill(ctx))
	}

	check(t, lab.Until(ctx, "a write to be taken", func() (bool, error) { return c.CreateProfile(ctx, old, "kept") == nil, nil }))
	until(t, c, old, "the transcript to say so", func(s lab.Status) bool {
		return s.Mentions("leads while it runs version 1.0.0 (the cluster version is 1.0.0), although a member on version 1.1.0 has led")
	})
	for _, m := range newer {
		check(t, m.Start())
	}
	asked(t, c, old, resumePath)
	if end := followed(t, c); end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
}

// Covers rule S5 of docs/dev/protocol.md.
func TestFailedMember_RevertedIfOnNewBinary(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := leaderOf(t, c, c.Members[0])
	check(t, c.Staged(ctx, m, archive(t, v110)))
	check(t, c.Run(ctx, m, `{"probation":"10s","deadline":"20s"}`))
	s := until(t, c, m, "a member on probation", func(s lab.Status) bool { return s.InStep("probation") == 1 })
	out := upgrading(c, s)
	m = others(c, out, s) // on a busy machine another member may lead by now
	check(t, out.Signal(syscall.SIGSTOP))
	signalWatchers(t, out, syscall.SIGKILL) // they would restore the old binary before the failure is recorded
	until(t, c, m, "its deadline to pass", func(s lab.Status) bool { return s.InStep("failed") == 1 })
	check(t, out.Signal(syscall.SIGCONT))

	back := until(t, c, m, "it to be back", func(s lab.Status) bool { return s.InStep("reverted") == 1 })

	if back.Status != "failed" {
		t.Errorf("upgrade ended as %+v", back)
	}
	runs(t, c, before, v100, anyPID)
}

// upgrading returns the member that is being upgraded in s.
func upgrading(c *lab.Cluster, s lab.Status) *lab.Member {
	for _, n := range s.Nodes {
		if n.Step == "probation" || n.Out() {
			return c.Named(n.Name)
		}
	}
	return nil
}

// Covers rule S5 of docs/dev/protocol.md.
func TestDoneMember_UpgradedAgainIfOnOldBinary(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	m := leaderOf(t, c, c.Members[0])
	first := done(c, heldAfter(t, c, m, `{"probation":"0s","holdAfter":1}`))[0]
	check(t, first.Stop(ctx))
	swap(t, first, v100)
	check(t, first.Start())
	until(t, c, m, "it to wait for another turn", func(s lab.Status) bool { return s.InStep("waiting") == 3 })

	asked(t, c, m, resumePath)
	end := followed(t, c)

	if end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
	runs(t, c, before, v110, anyPID)
}
