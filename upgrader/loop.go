package upgrader

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

const (
	actLimit         = 10 * time.Second       // for one duty, unless it asks for more
	retryDelay       = 100 * time.Millisecond // after an error
	recoveryInterval = 5 * time.Second        // between recovery attempts while the store is stopped
	idleInterval     = 5 * time.Second        // between passes while no upgrade is active
	minPassInterval  = 50 * time.Millisecond  // minimum time between passes while idle or failing; most changes concern no upgrade
)

// duty is one task of the loop. It must be safe to repeat after a crash.
type duty struct {
	what string
	// do takes the task's next step, if one is due.
	do func(context.Context, ledger.Picture) (acted bool, err error)
}

// duties returns the loop's tasks in priority order. The first one that acts ends the pass. Their Picture is from glance.
func (u *Upgrader) duties() []duty {
	return []duty{
		{"update this member's report", u.report},
		{"reconcile local files with the upgrade record", u.cleaner.Clean},
		{"vote on a package that is being staged", u.attester.Attend},
		{"start a scheduled upgrade", u.startDue},
		{"run the post hook after its turn", u.Daemon.Hooks.AfterTurn},
		{"take its turn in a rolling restart", u.Daemon.Restarter.TakeTurn},
		{"enter or exit its host's maintenance", u.agent.Maintenance.Maintain},
		{"stop or start services for an offline migration", u.keeper.Follow},
		{"run the prepare, unprepare and finalize commands of services", func(ctx context.Context, p ledger.Picture) (bool, error) {
			return u.agent.Executor.RunOnce(ctx, p, u.Cluster.Leading())
		}},
		{"advance the upgrade", u.driver.Drive},
		{"raise the protocol level and convert records after completion", u.Daemon.Converter.Convert},
	}
}

// startDue starts the first run whose scheduled start is due.
func (u *Upgrader) startDue(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	timed := func(up *model.Upgrade) bool { return up.Schedule != nil || up.Options.Window != "" }
	if !u.Cluster.Leading() || !slices.ContainsFunc(p.Runs, timed) {
		return false, nil
	}
	p, err = u.Look() // the starter needs the transcript, so that it writes each note once
	if err != nil {
		return false, err
	}
	for _, up := range p.Runs {
		if acted, err := u.starter.StartDue(ctx, p, up); acted || err != nil {
			return acted, err
		}
	}
	return false, nil
}

// Run is the main loop: read the record, take one action, write the result. It returns when ctx is
// done.
func (u *Upgrader) Run(ctx context.Context) error {
	if err := u.Daemon.Trials.Clean(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		u.runOnce(ctx, u.duties())
	}
	return ctx.Err()
}

// runOnce makes one pass and, unless it acted, waits until the next is due.
func (u *Upgrader) runOnce(ctx context.Context, duties []duty) {
	u.loop.Busy(0)
	began, changed, led := time.Now(), u.Store.Steered(), u.Cluster.Leadership()
	u.loop.Pass()
	acted, sleep := u.pass(ctx, duties)
	u.loop.Busy(sleep)
	if acted {
		return
	}
	select {
	case <-ctx.Done():
	case <-changed:
		if sleep >= idleInterval || u.troubles.persistent() {
			binary.Pause(ctx, time.Until(began.Add(minPassInterval)))
		}
	case <-led:
	case <-u.loop.Woken():
	case <-time.After(sleep):
	}
}

// glance is like Look, without the transcripts and probes of the runs. Every member calls it for every change.
func (u *Upgrader) glance() (ledger.Picture, error) {
	return fsm.Read(u.Store, func(v *fsm.View) (ledger.Picture, error) { return ledger.Read(v.Brief()) })
}

// pass is one iteration of the main loop: it reads the record once and performs at most one duty. If no duty
// acted, nap is how long the loop may sleep unless the record changes.
func (u *Upgrader) pass(ctx context.Context, duties []duty) (acted bool, sleep time.Duration) {
	u.troubles.begin()
	p, err := u.glance()
	if errors.Is(err, fsm.ErrNotFound) {
		return false, retryDelay // not in a cluster yet
	}
	if u.Store.Fault() != nil {
		u.troubles.note(ctx, "continue after the store has stopped", u.Daemon.Follower.GoOn(ctx, p))
		return false, recoveryInterval
	}
	if err != nil {
		u.troubles.note(ctx, "read the upgrade record", err)
		return false, retryDelay
	}
	u.timeline.Heed(p, u.Cluster.Leading())
	if u.Cluster.Leading() {
		first := p.OrRelease(p.Default())
		ids := favored(first)
		for _, up := range p.Beside(first) {
			ids = append(ids, favored(up)...)
		}
		u.Cluster.Favor(ids)
	}
	u.agent.Executor.Tend(p)
	u.migrator.Heed(p)
	u.pruner.Heed(p)
	own := p.OwnOrRelease()
	u.prober.Heed(p, own == nil || mayProceed(p, own))
	for _, d := range duties {
		u.loop.Busy(actLimit)
		acted, err := d.do(ctx, p)
		if err != nil {
			u.troubles.note(ctx, d.what, err)
			return false, retryDelay
		}
		if acted {
			return true, 0
		}
	}
	if p.Members[u.Self.ID].Observer {
		p.Staging = nil // only a leader watches the time during a staging
	}
	if isIdle(p) {
		return false, idleInterval
	}
	return false, u.driver.Nap(p)
}

// mayProceed reports whether neither its window, nor a blackout or an alert, holds a run back.
func mayProceed(p ledger.Picture, up *model.Upgrade) bool {
	return rollout.InWindow(up.Options, time.Now()) && !p.Held(up, time.Now())
}

// isIdle reports whether no upgrade depends on the passing of time. The loop can then wait for the record to
// change, since every start changes it.
func isIdle(p ledger.Picture) bool {
	open := func(up *model.Upgrade) bool { return !up.Completed || up.Turn != nil }
	return p.Staging == nil && !slices.ContainsFunc(p.RunsAndRelease(), open)
}

// report updates this member's record if it is out of date.
func (u *Upgrader) report(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	self := u.self(ctx, p)
	if reflect.DeepEqual(p.Members[self.ID], self) {
		return false, nil
	}
	return true, crash.Point("report", func() error {
		return u.Propose(ctx, fsm.OpMemberReport, fsm.MemberReport{Member: self})
	})
}

// self returns this member's current report, including the verdict on its last attempt if that was
// reverted.
func (u *Upgrader) self(ctx context.Context, p ledger.Picture) model.Member {
	self := u.Self
	self.Issues = u.Daemon.Own.Issues()
	if issue := u.Daemon.LostBinary(p); issue != "" {
		self.Issues = append(self.Issues, issue)
		self.LostBinary = issue
	}
	self.Issues = append(self.Issues, u.Keys.Issues()...)
	self.Issues = append(self.Issues, u.keyRelay.Issues()...)
	self.Issues = append(self.Issues, u.process.Issues()...)
	self.Services = u.agent.Monitor.Reported(p.Members[self.ID].Services)
	addresses, err := u.agent.Monitor.PeerAddresses(p.Members)
	u.troubles.note(ctx, "compare its addresses with the peers of services", err)
	self.PeerAddresses = addresses
	self.RootNote = u.root.Note()
	for i, issue := range self.Issues { // match the stored form: a path may contain invalid UTF-8
		self.Issues[i] = strings.ToValidUTF8(issue, "\uFFFD")
	}
	if before, known := p.Members[self.ID]; known {
		self.Verdict, self.Observer = before.Verdict, before.Observer
	}
	v, found, err := u.Daemon.Own.Records().Verdict()
	u.troubles.note(ctx, "read the verdict on its last attempt", err)
	if err == nil && found && v.PutBack {
		self.Verdict = &model.Verdict{Upgrade: v.Upgrade, Attempt: v.Attempt, Reason: v.Reason}
	}
	return self
}
