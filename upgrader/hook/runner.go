package hook

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/table"
)

// Paths are the executables. "" is none.
type Paths struct {
	Drain string // before it stops taking new connections
	Post  string // when its turn is over, however it ended
}

// Cluster is what a Runner asks of the member's place in the cluster.
type Cluster interface {
	ledger.Proposer
	// ReadIndex returns when the local store is as new as the cluster was at the call.
	ReadIndex(ctx context.Context) error
}

// Config is what a Runner is made of.
type Config struct {
	Paths
	Records ledger.Records
	Cluster Cluster
	Self    model.Member
	DataDir string
	// Rest is how long a member waits, in a turn of its own, before it tries the drain
	// hook again that failed so many times.
	Rest func(failures int) time.Duration
	// Busy receives how long what follows may take.
	Busy func(time.Duration)
	Log  *slog.Logger
}

// Runner runs the hooks of one member. Posted may be called at any time, all else by one
// goroutine.
type Runner struct {
	Config
	ledger  ledger.Ledger
	drained turn   // what the drain hook has run for
	trouble string // what went wrong last, so that it is logged once
}

// New makes a Runner.
func New(c Config) *Runner {
	return &Runner{Config: c, ledger: ledger.Ledger{Records: c.Records, Proposer: c.Cluster}}
}

// FailedError is that of a hook which did not end well, in one line.
type FailedError struct{ cause error }

func (e *FailedError) Error() string { return strings.Join(strings.Fields(e.cause.Error()), " ") }

func (e *FailedError) Unwrap() error { return e.cause }

// BeforeDrain runs the drain hook once in a turn, and notes that the post hook is
// owed: whatever becomes of the turn, who was taken out is put in again. ran says that
// time has gone by, so that the record is to be looked at again. A hook that fails
// is a FailedError.
func (r *Runner) BeforeDrain(ctx context.Context, up *model.Upgrade) (ran bool, err error) {
	t := r.turnOf(up)
	if r.drained == t {
		return false, nil
	}
	if err := r.owe(t); err != nil {
		return false, fmt.Errorf("record that the post hook has to run: %w", err)
	}
	if r.Drain == "" {
		r.drained = t
		return false, nil
	}
	if err = r.restBefore(ctx, up); err == nil {
		err = r.run(ctx, "drain", r.Drain, t)
	}
	if ctx.Err() != nil {
		return true, ctx.Err()
	}
	if err != nil {
		return true, &FailedError{err}
	}
	r.drained = t
	r.Log.Info("the drain hook has run", "hook", r.Drain, "upgrade", t.Upgrade, "attempt", t.Attempt)
	return true, nil
}

// restMargin is how long a member may take beside its rest.
const restMargin = 10 * time.Second

// restBefore waits before another attempt: what the drain hook asks may be back by
// then. Nothing of the drain has begun, so that the member serves as ever meanwhile.
func (r *Runner) restBefore(ctx context.Context, up *model.Upgrade) error {
	failures := 0
	if row := up.Member(r.Self.ID); row != nil {
		failures = row.Attempt - row.Before - 1
	}
	if failures < 1 {
		return nil
	}
	wait := r.Rest(failures)
	r.Busy(wait + restMargin)
	r.Log.Info("waiting before the drain hook is retried", "rest", wait)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(wait):
		return nil
	}
}

// AfterTurn does what this member owes its operator when its turn is over. A crash before
// that is written down has it done again.
func (r *Runner) AfterTurn(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	t, owed, err := r.owed()
	if r.note(err); err != nil {
		return false, nil // nothing waits for it
	}
	if table.Decide(rows(), situation{owed: owed, hasYet: t.isOf(p, r.Self.ID)}) == runPost {
		return true, r.afterTurn(ctx, p.Cluster, t)
	}
	return false, nil
}

// afterTurn runs the post hook. That it fails changes nothing, and is noted.
func (r *Runner) afterTurn(ctx context.Context, cluster model.Cluster, t turn) error {
	failure := r.run(ctx, "post", r.Post, t)
	if ctx.Err() != nil {
		return ctx.Err() // the next life runs it again
	}
	if err := r.settle(); err != nil {
		return fmt.Errorf("note that the post hook has run: %w", err)
	}
	if failure == nil {
		r.Log.Info("the post hook has run", "hook", r.Post, "upgrade", t.Upgrade, "attempt", t.Attempt)
		return nil
	}
	r.Log.Warn("the post hook failed", "error", failure)
	note := r.Self.Name + ": " + (&FailedError{failure}).Error()
	op, body := fsm.UpgradeEvent{ID: t.Upgrade, Member: r.Self.ID, Note: note}.Command(cluster)
	err := r.ledger.Propose(ctx, op, body)
	if errors.Is(err, fsm.ErrNotFound) || errors.Is(err, fsm.ErrConflict) {
		return nil // the upgrade was unstaged meanwhile
	}
	return err
}

// note logs an error, once as long as it stays the same, and again when it is back. nil is that
// nothing went wrong.
func (r *Runner) note(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text != "" && text != r.trouble {
		r.Log.Warn("an upgrade task failed", "error", err)
	}
	r.trouble = text
}

// Posted fails as long as the post hook is owed for a turn that is over: the next
// member does not go before. What is here may lag behind, so it is read as new as
// the cluster is.
func (r *Runner) Posted(ctx context.Context) error {
	t, owed, err := r.owed()
	if err != nil || !owed {
		return nil
	}
	if err := r.Cluster.ReadIndex(ctx); err != nil {
		return fmt.Errorf("check whether the turn has ended: %w", err)
	}
	p, err := r.ledger.Look()
	if err != nil || t.isOf(p, r.Self.ID) {
		return err
	}
	return model.Problemf(model.Unavailable, "the post hook of %s has not run yet", r.Self.Name)
}
