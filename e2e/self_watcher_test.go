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
	began := time.Now()
	check(t, c.Run(ctx, c.Members[0], endless))
	s := until(t, c, c.Members[0], "a member on probation", func(s lab.Status) bool { return s.InStep("probation") == 1 })
	row := slices.IndexFunc(s.Nodes, func(n lab.Node) bool { return n.Step == "probation" })
	out, other := c.Named(s.Nodes[row].Name), c.Named(s.Nodes[(row+1)%len(s.Nodes)].Name)

	check(t, out.Signal(syscall.SIGSTOP)) // or it would continue its watcher
	signalWatchers(t, out, syscall.SIGSTOP)
	check(t, out.Signal(syscall.SIGKILL))
	killed := time.Now()
	until(t, c, other, "a failed probe", func(now lab.Status) bool { return now.Nodes[row].Impact.Failed > s.Nodes[row].Impact.Failed })
	gap := time.Since(killed)
	check(t, out.Start())
	check(t, out.AwaitReady(ctx))
	until(t, c, other, "an outage of about "+gap.String(), func(now lab.Status) bool {
		measured, err := time.ParseDuration(now.Nodes[row].Impact.Out)
		if measured > time.Since(began) {
			t.Fatalf("an outage of %s is longer than the upgrade", measured)
		}
		return err == nil && measured >= gap/2
	})

	first := watchersOf(t, out)[0]
	check(t, first.Signal(syscall.SIGKILL))
	check(t, lab.Until(ctx, "a new watcher", func() (bool, error) {
		return slices.ContainsFunc(watchersOf(t, out), func(p lab.Process) bool { return p.PID != first.PID }), nil
	}))
}
