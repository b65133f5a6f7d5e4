package self

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// The code in turn*.go carries out a member's turn: it prepares the swap while still serving, drains, and
// re-executes as the other binary. Every step can be repeated, and the upgrade record, not this
// process, remembers which step is due.

// Unpacker is the part of an Examiner that a turn needs. Tests replace it to fill the disk.
type Unpacker interface {
	Extract(context.Context, model.Archive) (path string, err error)
	Vouched(context.Context, model.Archive) error
}

// Turn performs the steps of this member's turn. It is not safe for concurrent use.
type Turn struct {
	*node.Node
	Exchange  Exchange
	Hooks     *Hooks
	Candidate Unpacker
	Canary    *Canary

	clock rollout.Clock // measures the turn
}

// blockedDelay is the retry delay while an operator must act, as on a full disk.
const blockedDelay = time.Second

// Arm prepares the swap while this member keeps serving. A permanent error fails the member. A
// transient error, a full disk or a bad edit of the settings is returned, and the loop calls Arm
// again until the turn's deadline.
func (h *Turn) Arm(ctx context.Context, up *model.Upgrade) error {
	if err := h.Exchange.CheckSettings(); err != nil {
		err = h.blocked(ctx, up, fmt.Errorf("%s waits until its settings are corrected: %w", h.Self.Name, err))
		sleep.For(ctx, blockedDelay)
		return err
	}
	final, err := h.prepare(ctx, up)
	switch {
	case err == nil:
		return h.unblocked(ctx, up)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		var cause syscall.Errno
		errors.As(err, &cause)
		err = h.blocked(ctx, up, fmt.Errorf("%s has no room on its disk%s: free or add disk space, and it continues automatically (%w)", h.Self.Name, dirOf(err), cause))
		sleep.For(ctx, blockedDelay)
		return err
	case binary.TransientError(err), errors.Is(err, os.ErrDeadlineExceeded): // the host is busy, and the watcher was slow to start
		return err
	case final && ctx.Err() == nil:
		return h.endEarly(up, up.Member(h.Self.ID).Step, model.StepFailed, err.Error())
	}
	return err
}

// dirOf returns the directory of a path error in parentheses, or "". It omits the file name,
// because temporary names would make each retry a new obstacle and a new log line.
func dirOf(err error) string {
	var at *fs.PathError
	if !errors.As(err, &at) {
		return ""
	}
	return " (" + filepath.Dir(at.Path) + ")"
}

// prepare does the work of Arm. final reports whether err is permanent.
func (h *Turn) prepare(ctx context.Context, up *model.Upgrade) (final bool, err error) {
	row := up.Member(h.Self.ID)
	image := up.Archive.Images[h.Self.Platform]
	if up.Turn.Back {
		image = row.Image
	} else if err := h.keepOrigin(row); err != nil {
		return true, fmt.Errorf("keep the previous binary: %w", err)
	}
	if final, err := h.placeBinary(ctx, up, image); err != nil {
		return final, err
	}
	if err := h.Exchange.Arm(up.ID, up.TurnOf(h.Self.ID).Attempt, image, up.Options.Deadline); err != nil {
		return true, fmt.Errorf("prepare the swap: %w", err)
	}
	return false, nil
}

// keepOrigin sets aside the binary that a rollback would restore, unless it is the running one. The
// next swap would otherwise overwrite the kept file with the running binary.
func (h *Turn) keepOrigin(row *model.Progress) error {
	if row.Image == h.Self.Image {
		return nil
	}
	err := h.Exchange.Own.Recall(row.Image)
	if _, ok := errors.AsType[*binary.NotKeptError](err); ok {
		h.Exchange.Log.Warn("this member cannot be rolled back", "to", row.From, "error", err)
		return nil
	}
	return err
}

// placeBinary puts the turn's binary in place for the swap. For a rollback, it first tests that the
// previous binary can read this version's records. For an upgrade, it unpacks the binary again if
// an earlier swap was undone.
func (h *Turn) placeBinary(ctx context.Context, up *model.Upgrade, image string) (final bool, err error) {
	switch {
	case up.Turn.Back:
		if err := h.Exchange.Own.Recall(image); err != nil {
			return true, err
		}
		found, err := h.Canary.KeptReads(ctx, up)
		if err == nil && len(found) > 0 {
			return true, errors.New(strings.Join(found, ", "))
		}
		return false, err
	case h.Exchange.Own.Has(image):
		return true, h.Candidate.Vouched(ctx, up.Archive)
	}
	if _, err := h.Candidate.Extract(ctx, up.Archive); err != nil {
		return true, fmt.Errorf("unpack the new binary again: %w", err)
	}
	return false, nil
}

// Swap executes the prepared binary, and does not return on success. On failure it resumes serving
// and gives up the turn.
func (h *Turn) Swap(ctx context.Context, up *model.Upgrade) error {
	err := h.Exchange.Swap(ctx)
	h.Exchange.Process.Recover()
	return errors.Join(err, h.endEarly(up, model.StepLeaving, rollout.Yet(up.Turn), fmt.Sprintf("swap: %v", err)))
}

// endEarly records that this member's attempt ended in step from. It flattens reason, since joined
// errors span several lines and a transcript entry has one.
func (h *Turn) endEarly(up *model.Upgrade, from, to model.Step, reason string) error {
	reason = strings.Join(strings.Fields(reason), " ")
	return h.step(context.Background(), up, from, to, reason, fmt.Sprintf("%s: %s: %s", h.Self.Name, to, reason))
}

func (h *Turn) step(ctx context.Context, up *model.Upgrade, from, to model.Step, reason, note string) error {
	return h.Propose(ctx, fsm.OpTurnStep, fsm.TurnStep{
		ID: up.ID, Member: h.Self.ID, Attempt: up.TurnOf(h.Self.ID).Attempt, From: from, To: to, Boot: h.Self.Boot,
		Reason: reason, Note: note})
}
