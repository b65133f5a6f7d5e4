package drive

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Config holds a Driver's dependencies.
type Config struct {
	*node.Node
	// Daemon carries out upgrades of theseusd, and Services every other kind of run.
	Daemon, Services Subject
	// Apart describes the members whose records differ.
	Apart func(context.Context, ledger.Picture, *model.Upgrade) ([]string, error)
	// Near, if set, is called when this member's turn becomes imminent, or stops being so.
	Near func(bool)
	Now  func() time.Time
}

// ErrNoEffect is returned for an effect that the subject does not implement.
var ErrNoEffect = errors.New("the action is not implemented")

// errRetryLater makes the loop sleep before it retries an action.
var errRetryLater = errors.New("retry later")

// actLimit is the timeout for one proposal or short call.
const actLimit = 10 * time.Second

// Driver advances the runs on record. It is not safe for concurrent use.
type Driver struct {
	Config
	view
	pinged time.Time // last ping of the awaited members
	misses int       // consecutive pings with a member missing

	near       bool      // the last value passed to Near
	nextSurvey time.Time // earliest next survey after the upgrade has ended

	queue queue

	window windowState

	keyed map[string]*Driver // by run ID; see of

	line   line          // of all runs; only in the Driver of the loop
	claims []lease.Lease // those that are ahead of this Driver's run
}

// New returns a Driver.
func New(c Config) *Driver { return &Driver{Config: c, line: line{}} }

// driveFirst is Drive for the first run, which may be nil, and for what earlier upgrades have left to do.
func (d *Driver) driveFirst(ctx context.Context, p ledger.Picture, up *model.Upgrade) (acted bool, err error) {
	d.notifyNear(p, up)
	if up == nil {
		d.begin(p, up)
		if a := rollout.Idle(d.See(p, up)); a.Do != "" {
			return true, d.do(ctx, a, p, up)
		}
	} else if acted, err := d.of(p, up).drive(ctx, p, up); acted || err != nil {
		return acted, err
	}
	var a rollout.Action
	if up != nil && p.Release != nil {
		next := up.Phase
		if !kind.Of(up).MovesCluster {
			next = model.PhaseStaged // a run of services or hosts does not end the release's migrations
		}
		a = rollout.Leftover(p.Release, next, d.See(p, up))
	}
	if a.Op == "" && p.Staging == nil && (len(p.Parked) > 0 || !kind.Of(up).MovesCluster) {
		a = rollout.Recall(up, p.Release, p.Parked, d.See(p, up))
	}
	if a.Op == "" {
		return false, nil
	}
	return true, d.Propose(ctx, a.Op, a.Body)
}

// notifyNear lets this member prepare for its turn during the turns before it.
func (d *Driver) notifyNear(p ledger.Picture, up *model.Upgrade) {
	if d.Near == nil {
		return
	}
	near := up != nil && rollout.Near(up, d.See(p, up))
	if near != d.near {
		d.near = near
		d.Near(near)
	}
}

// drive performs the next action for one run.
func (d *Driver) drive(ctx context.Context, p ledger.Picture, up *model.Upgrade) (acted bool, err error) {
	d.begin(p, up)
	if acted, err := d.dispatch(ctx, p, up); acted || err != nil {
		return acted, err
	}
	a := rollout.Next(up, d.See(p, up))
	switch {
	case a.Op != "":
		err := withCrashPoint(a, func() error { return d.Propose(ctx, a.Op, a.Body) })
		if floor, moved := a.Body.(fsm.ClusterFloor); moved && err == nil {
			d.Log.Info("the minimum leader version is "+floor.Version, "before", floor.Before)
		}
		return true, err
	case a.Do != "":
		err := ledger.ByName(d.do(ctx, a, p, up), p.Members)
		d.Loop.Busy(actLimit)
		if errors.Is(err, errRetryLater) {
			return false, nil
		}
		if errors.Is(err, ErrPending) {
			break
		}
		return true, errors.Join(err, d.explain(ctx, p, up, err))
	}
	if wrote, err := d.pingAwaited(ctx, p, up); wrote || err != nil { // p is stale after a write
		return wrote, err
	}
	if wrote, err := d.explainLine(ctx, p, up); wrote || err != nil {
		return wrote, err
	}
	return d.recordElapsed(ctx, p, up)
}

// do performs an effect, which is any action other than a proposal. Effects can be repeated: the record, not
// this process, remembers whether one is still needed.
func (d *Driver) do(ctx context.Context, a rollout.Action, p ledger.Picture, up *model.Upgrade) error {
	d.Loop.Busy(2 * actLimit)
	switch a.Do {
	case rollout.Survey:
		d.Loop.Busy(peer.Limit + CompareLimit)
		return d.survey(ctx, p, up, a.To)
	case rollout.AskHealth:
		err := d.askHealth(ctx, p, a.To)
		if err != nil {
			d.tries++
		}
		return err
	case rollout.HandOver:
		return d.handOver(ctx, p, up, a.To)
	case rollout.StepAside:
		return d.stepAside(ctx, p, up, a.To)
	case rollout.Check, rollout.Arm, rollout.Verify:
		if d.queue.longestPause(up, d.Now()) < rollout.Queued(up)[d.Self.ID] {
			return ErrPending
		}
	}
	return d.subject(up).Do(ctx, p, up, a)
}

// withCrashPoint wraps selected proposals in crash points for tests.
func withCrashPoint(a rollout.Action, propose func() error) error {
	switch body := a.Body.(type) {
	case fsm.TurnClaim:
		return crash.Point("claim", propose)
	case fsm.TurnStep:
		switch body.To {
		case model.StepDraining:
			return crash.Point("drain", propose)
		case model.StepDone:
			return crash.Point("settle", propose)
		}
	}
	return propose()
}
