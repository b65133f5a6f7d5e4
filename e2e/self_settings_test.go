package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// editable is a member whose configuration file names its data directory.
type editable struct {
	*lab.Cluster
	t *testing.T
	m *lab.Member
}

// withEditable starts members of b whose configuration files name their data directories.
func withEditable(t *testing.T, b lab.Build, args ...string) func(*lab.Plan) {
	return func(p *lab.Plan) {
		withConfigFile(p)
		prepare := p.Prepare
		p.Bin = binaries(t, b)
		p.Prepare = func(m *lab.Member) error {
			m.Editable = true
			m.Args = append(m.Args, args...)
			if err := prepare(m); err != nil {
				return err
			}
			return configure(m, "data-dir: data\n")
		}
	}
}

// newEditable starts a cluster of one.
func newEditable(t *testing.T, b lab.Build, args ...string) editable {
	c := newCluster(t, func(p *lab.Plan) {
		single(p)
		withEditable(t, b, args...)(p)
	})
	return editable{c, t, c.Members[0]}
}

func (e editable) edit()     { check(e.t, configure(e.m, "data-dir: elsewhere\n")) }
func (e editable) undoEdit() { check(e.t, configure(e.m, "data-dir: data\n")) }

// editInTurn makes the edit in the member's next turn, after the trial run.
func (e editable) editInTurn() {
	onDrain(e.t, e.m, "echo 'data-dir: elsewhere' > config.yaml; rm on-drain")
}

// await waits for a status. It fails at once if a daemon has opened the edited directory.
func (e editable) await(what string, fits func(lab.Status) bool) (s lab.Status) {
	e.t.Helper()
	ctx := testContext(e.t)
	check(e.t, lab.Until(ctx, what, func() (_ bool, err error) {
		if _, err := os.Stat(filepath.Join(e.m.Dir, "elsewhere")); !errors.Is(err, fs.ErrNotExist) {
			e.t.Fatalf("while waiting for %s, the member has left its data: %v", what, err)
		}
		s, err = e.Status(ctx, e.m)
		return err == nil && fits(s), err
	}))
	return s
}

// says returns the output and the error of a subcommand of `theseus system upgrade`.
func (e editable) says(args ...string) string {
	out, err := e.CLI(testContext(e.t), e.m, append([]string{"system", "upgrade"}, args...)...)
	return unwrapped(fmt.Sprint(out, err))
}

const editedDataDir = "data-dir has changed"

func heldByEdit(s lab.Status) bool {
	return s.WaitingFor != nil && strings.Contains(s.WaitingFor.What, editedDataDir)
}

func TestUpgrade_JudgesPendingEdit(t *testing.T) {
	t.Parallel()
	e := newEditable(t, v100)
	ctx := testContext(t)
	e.edit()
	check(t, e.Staged(ctx, e.m, archive(t, v110)))
	wantWords(t, e.says("check"), editedDataDir)
	if err := e.Run(ctx, e.m, quick); err == nil || !strings.Contains(err.Error(), editedDataDir) {
		t.Fatalf("the start gave %v, want a refusal", err)
	}

	e.undoEdit()
	e.editInTurn()
	check(t, e.Run(ctx, e.m, `{"probation":"0s","hold":true}`))
	e.await("the turn to wait", heldByEdit)
	e.undoEdit()
	e.await("the upgrade to finish", func(s lab.Status) bool { return s.Status == "finished" })

	e.edit()
	asked(t, e.Cluster, e.m, rollbackPath)
	e.await("the rollback to wait", heldByEdit)
	e.undoEdit()
	e.await("the rollback to end", func(s lab.Status) bool { return s.Back == model.BackDone })
}
