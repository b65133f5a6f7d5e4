//go:build thorough

package e2e

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

func watchersOf(t *testing.T, m *lab.Member) []lab.Process {
	t.Helper()
	return slices.DeleteFunc(must[[]lab.Process](t)(m.Processes()), lab.Process.Serves)
}

func signalWatchers(t *testing.T, m *lab.Member, signal syscall.Signal) {
	t.Helper()
	for _, p := range watchersOf(t, m) {
		check(t, p.Signal(signal))
	}
}

// The member's outage also shows that the others measure it. It lasts until their probes have failed.
func TestWatcher_StoppedThenKilled(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, nil), testContext(t)
	check(t, c.Staged(ctx, c.Members[0], archive(t, v110)))
	check(t, c.Run(ctx, c.Members[0], endless))
	s := until(t, c, c.Members[0], "a member on probation", func(s lab.Status) bool { return s.InStep("probation") == 1 })
	row := slices.IndexFunc(s.Nodes, func(n lab.Node) bool { return n.Step == "probation" })
	out, other := c.Named(s.Nodes[row].Name), c.Named(s.Nodes[(row+1)%len(s.Nodes)].Name)
	// Each of the two probers may still report the wait of the hand-over. The third report is wholly about a later time.
	serving := time.Now()
	for range 3 {
		s = until(t, c, other, "more probes", func(now lab.Status) bool { return now.Nodes[row].Impact.Probes > s.Nodes[row].Impact.Probes })
	}
	handOver := must[time.Duration](t)(time.ParseDuration(s.Nodes[row].Impact.Out))
	outage := func(now lab.Status) time.Duration {
		measured := must[time.Duration](t)(time.ParseDuration(now.Nodes[row].Impact.Out))
		if limit := max(handOver, time.Since(serving)); measured > limit {
			t.Fatalf("the members have measured an outage of %s, want at most %s", measured, limit)
		}
		return measured
	}

	check(t, out.Signal(syscall.SIGSTOP)) // or it would continue its watcher
	signalWatchers(t, out, syscall.SIGSTOP)
	check(t, out.Signal(syscall.SIGKILL))
	killed := time.Now()
	down := until(t, c, other, "a failed probe", func(now lab.Status) bool {
		return now.Nodes[row].Impact.Failed > s.Nodes[row].Impact.Failed
	})
	gap := time.Since(killed)
	t.Logf("an outage of %s was reported %s after the kill, and %s after the hand-over", outage(down), gap, time.Since(serving))
	check(t, out.Start())
	check(t, out.AwaitReady(ctx))
	until(t, c, other, "an outage of about "+gap.String(), func(now lab.Status) bool { return outage(now) >= gap/2 })

	first := watchersOf(t, out)[0]
	check(t, first.Signal(syscall.SIGKILL))
	check(t, lab.Until(ctx, "a new watcher", func() (bool, error) {
		return slices.ContainsFunc(watchersOf(t, out), func(p lab.Process) bool { return p.PID != first.PID }), nil
	}))
}
