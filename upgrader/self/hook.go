package self

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in hook*.go runs the operator's programs around a member's turn, for example to take the member
// out of a load balancer and put it back. The drain hook runs before the member stops accepting
// connections. The post hook runs when the turn is over, however it ended; a note on disk remembers
// that it is due.

// HookPaths are the hook executables. "" disables a hook.
type HookPaths struct {
	Drain string // runs before the member stops accepting connections
	Post  string // runs when the turn is over, however it ended
}

// Hooks runs one member's hooks. Only Posted is safe for concurrent use.
type Hooks struct {
	*node.Node
	HookPaths
	// Rest returns the delay before the drain hook is retried in a new turn, after this many failures.
	Rest func(failures int) time.Duration

	drained turn   // the last turn for which the drain hook ran
	lastErr string // so that a repeated error is logged once
}

// HookError reports a hook's failure on one line.
type HookError struct{ cause error }

func (e *HookError) Error() string { return strings.Join(strings.Fields(e.cause.Error()), " ") }

func (e *HookError) Unwrap() error { return e.cause }

// BeforeDrain runs the drain hook once per turn. It first marks the post hook as pending, so that the post
// hook runs however the turn ends. If ran is true, time has passed and the caller must reread the record. A
// hook failure is a *HookError.
func (r *Hooks) BeforeDrain(ctx context.Context, up *model.Upgrade) (ran bool, err error) {
	t := r.turnOf(up)
	if r.drained == t {
		return false, nil
	}
	if err := r.markPending(t); err != nil {
		return false, fmt.Errorf("record that the post hook has to run: %w", err)
	}
	if r.Drain == "" {
		r.drained = t
		return false, nil
	}
	if err = r.backoff(ctx, up); err == nil {
		err = r.run(ctx, "drain", r.Drain, t)
	}
	if ctx.Err() != nil {
		return true, ctx.Err()
	}
	if err != nil {
		return true, &HookError{err}
	}
	r.drained = t
	r.Log.Info("the drain hook has run", "hook", r.Drain, "upgrade", t.Upgrade, "attempt", t.Attempt)
	return true, nil
}

// backoffMargin is added to the retry delay that is reported to Busy.
const backoffMargin = 10 * time.Second

// backoff waits before a retry, so that the drain hook's dependencies can recover. The drain has not begun,
// so the member serves normally meanwhile.
func (r *Hooks) backoff(ctx context.Context, up *model.Upgrade) error {
	failures := 0
	if row := up.Member(r.Self.ID); row != nil {
		failures = row.Attempt - row.Before - 1
	}
	if failures < 1 {
		return nil
	}
	wait := r.Rest(failures)
	r.Loop.Busy(wait + backoffMargin)
	r.Log.Info("waiting before the drain hook is retried", "rest", wait)
	return sleep.OrErr(ctx, wait)
}

// AfterTurn runs the pending post hook once the turn is over. After a crash the hook may run twice.
func (r *Hooks) AfterTurn(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	t, pending, err := r.pending()
	if r.logOnce(err); err != nil {
		return false, nil // an unreadable file must not block the loop
	}
	if rollout.Decide(hookRows(), hookSituation{pending: pending, hasTurn: t.heldBy(p, r.Self.ID)}) == runPost {
		return true, r.afterTurn(ctx, p.Cluster, t)
	}
	return false, nil
}

// afterTurn runs the post hook. A failure is recorded but has no other effect.
func (r *Hooks) afterTurn(ctx context.Context, cluster model.Cluster, t turn) error {
	failure := r.run(ctx, "post", r.Post, t)
	if ctx.Err() != nil {
		return ctx.Err() // the next process runs it again
	}
	if err := r.clearPending(); err != nil {
		return fmt.Errorf("record that the post hook has run: %w", err)
	}
	if failure == nil {
		r.Log.Info("the post hook has run", "hook", r.Post, "upgrade", t.Upgrade, "attempt", t.Attempt)
		return nil
	}
	r.Log.Warn("the post hook failed", "error", failure)
	note := r.Self.Name + ": " + (&HookError{failure}).Error()
	op, body := fsm.UpgradeEvent{ID: t.Upgrade, Member: r.Self.ID, Note: note}.Command(cluster)
	err := r.Propose(ctx, op, body)
	if errors.Is(err, fsm.ErrNotFound) || errors.Is(err, fsm.ErrConflict) {
		return nil // the upgrade was unstaged meanwhile
	}
	return err
}

// logOnce logs an error unless it equals the previous one. A nil error clears the previous one.
func (r *Hooks) logOnce(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text != "" && text != r.lastErr {
		r.Log.Warn("an upgrade task failed", "error", err)
	}
	r.lastErr = text
}

// Posted returns an error while the post hook of a finished turn is pending, which holds back the next
// member. It does a consistent read, because the local records may lag.
func (r *Hooks) Posted(ctx context.Context) error {
	t, pending, err := r.pending()
	if err != nil || !pending {
		return nil
	}
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return fmt.Errorf("check whether the turn has ended: %w", err)
	}
	p, err := r.Look()
	if err != nil || t.heldBy(p, r.Self.ID) {
		return err
	}
	return model.Problemf(model.Unavailable, "the post hook of %s has not run yet", r.Self.Name)
}
