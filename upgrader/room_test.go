package upgrader

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

// failingUnpacker is a self.Unpacker whose every call fails.
type failingUnpacker struct{ err error }

func (f failingUnpacker) Extract(context.Context, model.Archive) (string, error) { return "", f.err }
func (f failingUnpacker) Vouched(context.Context, model.Archive) error           { return f.err }

func TestPrepareSwap_DiskFull(t *testing.T) {
	t.Parallel() // it sleeps between retries
	c := newFleet(t, "", "n1", "n2", "n3")
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: c.look("n1").Default().Members})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: "n1", Attempt: 1})
	holder := c.members["n1"].up.Daemon.Turn
	arm := func(cause error) model.Step {
		holder.Candidate = failingUnpacker{err: &fs.PathError{Op: "write", Path: "/bin/part-" + rand.Text(), Err: cause}}
		if err := holder.Arm(t.Context(), c.look("n1").Default()); errors.Is(cause, syscall.ENOSPC) != errors.Is(err, cause) {
			t.Errorf("%v: ends with %v", cause, err)
		} else if errors.Is(err, cause) && strings.Contains(err.Error(), "part-") {
			t.Errorf("the error names a temporary file, so each retry would be logged: %v", err)
		}
		return c.look("n2").Default().Member("n1").Step
	}
	step, got := arm(syscall.ENOSPC), report.Waiting(c.look("n2"), c.look("n2").Default())
	if want := "name-of-n1 has no room on its disk (/bin): free or add disk space"; step != model.StepWaiting || !strings.Contains(got.Why, want) {
		t.Errorf("disk full: step %s, wait %+v", step, got)
	}
	before := c.index
	if arm(syscall.ENOSPC); c.index != before {
		t.Errorf("the same obstacle was recorded again")
	}
	holder.Candidate = failingUnpacker{err: syscall.EAGAIN}
	if err := holder.Arm(t.Context(), c.look("n1").Default()); !errors.Is(err, syscall.EAGAIN) || c.look("n2").Default().Member("n1").Step != model.StepWaiting {
		t.Errorf("a transient error ended the turn: %v", err)
	}
	if step := arm(errors.New("garbage")); step != model.StepFailed {
		t.Errorf("after an unpack failure: step %s", step)
	}
}
