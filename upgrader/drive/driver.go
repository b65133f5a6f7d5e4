package drive

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/compare"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Cluster is what a Driver asks of the member's place in the cluster.
type Cluster interface {
	ledger.Proposer
	peer.Caller
	Leading() bool
	Voters() []string
	HandOver(ctx context.Context, to string) error
	// Ping asks a member whether it is there.
	Ping(ctx context.Context, member string) error
}

// Config is what a Driver is made of.
type Config struct {
	Self    model.Member
	Cluster Cluster
	// Applied returns the index of the log that this member's records are at.
	Applied func() uint64
	// Daemon and Services are the two things that upgrades replace.
	Daemon, Services Subject
	// Armed returns the attempt at an upgrade that this member is ready to swap for, or 0.
	//
	// Deprecated: set Daemon.
	Armed func(upgrade string) int
	// Apart names the members whose records differ.
	Apart func(context.Context, ledger.Picture) ([]string, error)
	// Effects are those that are no question to other members.
	//
	// Deprecated: set Daemon.
	Effects func() map[rollout.Effect]Effect
	// Near is told when the turn of this member is near, and when it is not any more; nil:
	// nobody prepares for it.
	Near func(bool)
	// Busy receives how long what follows may take.
	Busy func(time.Duration)
	Now  func() time.Time
	Log  *slog.Logger
}

// ErrNoEffect is of a row whose effect nobody does.
var ErrNoEffect = errors.New("there is no such effect")

// errNoHurry is of an effect that is tried again when the loop has rested.
var errNoHurry = errors.New("there is no hurry")

// actLimit is how long one proposal, or one short question, may take.
const actLimit = 10 * time.Second

// Driver drives the upgrade on record. One goroutine calls it.
type Driver struct {
	Config
	view
	pinged time.Time // when the members that are waited for were pinged last,
	misses int       // and how often in a row some have not answered

	near bool      // what Near was told last
	rest time.Time // until when there is no survey after the end
}

// New makes a Driver.
func New(c Config) *Driver { return &Driver{Config: c} }

// Drive asks the tables what comes next, and does that.
func (d *Driver) Drive(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	p.Upgrade = p.Record()
	d.begin(p)
	d.foretell(p)
	if p.Upgrade == nil {
		if a := rollout.Idle(d.See(p)); a.Do != "" {
			return true, d.do(ctx, a, p)
		}
	} else if acted, err := d.drive(ctx, p); acted || err != nil {
		return acted, err
	}
	var a rollout.Action
	if p.Upgrade != nil && p.Release != nil {
		a = rollout.Leftover(p.Release, p.Upgrade.Phase, d.See(p))
	}
	if a.Op == "" && p.Staging == nil && (len(p.Parked) > 0 || p.Upgrade.OfServices()) {
		a = rollout.Recall(p.Upgrade, p.Release, p.Parked, d.See(p))
	}
	if a.Op == "" {
		return false, nil
	}
	return true, d.propose(ctx, a.Op, a.Body)
}

// foretell has this member prepare for its turn while others have theirs.
func (d *Driver) foretell(p ledger.Picture) {
	near := p.Upgrade != nil && rollout.Near(p.Upgrade, d.See(p))
	if near != d.near && d.Near != nil {
		d.near = near
		d.Near(near)
	}
}

// drive does what comes next in the upgrade on record.
func (d *Driver) drive(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	a := rollout.Next(p.Upgrade, d.See(p))
	switch {
	case a.Op != "":
		err := point(a, func() error { return d.propose(ctx, a.Op, a.Body) })
		if floor, moved := a.Body.(fsm.ClusterFloor); moved && err == nil {
			d.Log.Info("the minimum leader version is "+floor.Version, "before", floor.Before)
		}
		return true, err
	case a.Do != "":
		err := ledger.ByName(d.do(ctx, a, p), p.Members)
		d.Busy(actLimit)
		if errors.Is(err, errNoHurry) {
			return false, nil
		}
		if errors.Is(err, ErrPending) {
			break
		}
		return true, errors.Join(err, d.explain(ctx, p, err))
	}
	if told, err := d.missed(ctx, p); told || err != nil { // then p is what was
		return told, err
	}
	return d.tell(ctx, p)
}

func (d *Driver) propose(ctx context.Context, op fsm.Op, body any) error {
	return ledger.Ledger{Proposer: d.Cluster}.Propose(ctx, op, body)
}

// do does what the tables ask for beside proposing. Each effect may be done again; the
// record, not this process, remembers whether it is still wanted.
func (d *Driver) do(ctx context.Context, a rollout.Action, p ledger.Picture) error {
	d.Busy(2 * actLimit)
	switch a.Do {
	case rollout.Survey:
		d.Busy(peer.Limit + compare.Limit)
		return d.survey(ctx, p, a.To)
	case rollout.AskHealth:
		return d.askHealth(ctx, p, a.To)
	case rollout.HandOver:
		return d.handOver(ctx, p, a.To)
	case rollout.StepAside:
		return d.stepAside(ctx, p, a.To)
	}
	return d.subject(p.Upgrade).Do(ctx, p, a)
}

// point names the proposals that a crash test dies around.
func point(a rollout.Action, propose func() error) error {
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
