//go:build thorough

package e2e

import (
	"os"
	"path/filepath"
	"slices"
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

// Each of three members has another edit, made after its trial run: a data directory on the founder, one on a
// member that has joined, and an address.
func TestRelease_EditsInCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, withEditable(t, unjudging))
	ctx := testContext(t)
	for _, m := range c.Members[:2] {
		editable{c, t, m}.editInTurn()
	}
	n3 := c.Members[2]
	onDrain(t, n3, "echo 'advertise: elsewhere.invalid' >> config.yaml")

	if end := upgraded(t, c, thisBuild, quick); end.Status != "finished" {
		t.Fatalf("the upgrade ended %+v", end)
	}

	status := editable{c, t, n3}.says("status")
	wantWords(t, status, "n1: "+editedDataDir, "n2: "+editedDataDir, "n3: advertise has changed")
	for _, m := range c.Members {
		if _, err := os.Stat(filepath.Join(m.Dir, "elsewhere")); err == nil {
			t.Errorf("%s has left its data", m.Name)
		}
	}
	peers := must[[]model.Peer](t)(c.Peers(ctx, n3))
	if slices.ContainsFunc(peers, func(p model.Peer) bool { return strings.Contains(p.ApiUrl, "elsewhere") }) {
		t.Errorf("a member has moved: %+v", peers)
	}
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

// With --restart exit the new binary inherits nothing.
func TestRelease_EditedDataDirWithExit(t *testing.T) {
	t.Parallel()
	e := newEditable(t, unjudging, "--restart", "exit")
	ctx := testContext(t)
	check(t, e.Staged(ctx, e.m, archive(t, thisBuild)))
	e.editInTurn()
	check(t, e.Run(ctx, e.m, `{"probation":"0s"}`))
	e.supervise()

	e.await("the upgrade to finish", func(s lab.Status) bool { return s.Status == "finished" })
	wantWords(t, e.says("status"), editedDataDir)
}

// supervise starts the member once it has exited, as a supervisor would.
func (e editable) supervise() {
	check(e.t, lab.Until(testContext(e.t), "the member to exit", func() (bool, error) {
		_, runs := e.m.Daemon()
		return !runs, nil
	}))
	check(e.t, e.m.Start())
}
