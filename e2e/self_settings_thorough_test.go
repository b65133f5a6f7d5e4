//go:build thorough

package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// No check precedes the starts that the watcher makes, of the new binary and then of the previous one.
func TestWatcher_RevertKeepsDataDir(t *testing.T) {
	t.Parallel()
	e := newEditable(t, v100)
	ctx := testContext(t)
	check(t, e.Staged(ctx, e.m, archive(t, v110)))
	check(t, e.Run(ctx, e.m, endless))
	onProbation := func(s lab.Status) bool { return s.Nodes[0].Step == string(model.StepProbation) }
	e.await("the probation", onProbation)
	e.edit()

	for range 3 {
		e.await("the new binary to serve", onProbation)
		killed, runs := e.m.Daemon()
		if !runs {
			t.Fatal("the member answers, and has no process")
		}
		check(t, killed.Signal(syscall.SIGKILL))
		check(t, lab.Until(ctx, "the next process", func() (bool, error) {
			p, runs := e.m.Daemon()
			return runs && p.PID != killed.PID, nil
		}))
	}

	e.await("the revert", func(s lab.Status) bool { return s.Status == "failed" })
	wantWords(t, e.says("status"), "died 3 times", editedDataDir)
}

// A new process takes a cluster of one into another cluster if it finds a token. That of a turn must not.
func TestUpgrade_ExitJoinsNoOtherCluster(t *testing.T) {
	t.Parallel()
	e, other := newEditable(t, v100, "--restart", "exit"), newCluster(t, single)
	ctx, host := testContext(t), other.Members[0]
	token := strings.TrimSpace(must[string](t)(other.CLI(ctx, host, "system", "ha", "join-token", "-o", "table")))
	check(t, configure(e.m, "data-dir: data\njoin: "+host.Endpoint()+"\njoin-token: "+token+"\n"))
	check(t, e.Staged(ctx, e.m, archive(t, v110)))
	check(t, e.Run(ctx, e.m, quick))
	e.supervise()

	check(t, lab.Until(ctx, "the upgrade to finish", func() (bool, error) {
		if strings.Contains(e.m.LogTail(1000), "joining another cluster") {
			t.Fatal("the member has set its data aside")
		}
		s, err := e.Status(ctx, e.m)
		return s.Status == "finished", err
	}))
}

// supervise starts the member once it has exited, as a supervisor would.
func (e editable) supervise() {
	check(e.t, lab.Until(testContext(e.t), "the member to exit", func() (bool, error) {
		_, runs := e.m.Daemon()
		return !runs, nil
	}))
	check(e.t, e.m.Start())
}
