package upgrader

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/binary/launch"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/schedule"
)

const (
	breath    = 100 * time.Millisecond // before looking again after something went wrong
	lateEvery = 5 * time.Second        // between looks for a way on while the store has stopped
	restEvery = 5 * time.Second        // between looks at the disk while no upgrade is to be done
	restPause = 50 * time.Millisecond  // between two looks at least, then: most changes are none of an upgrade; or when troubles last
)

// duty is one thing that every member sees to. After a crash it may be done again.
type duty struct {
	what string
	// do brings it one step on if that is due.
	do func(context.Context, ledger.Picture) (acted bool, err error)
}

// duties are the order of the day: the first one that acts ends the pass, and the next pass
// begins with the first again.
func (u *Upgrader) duties() []duty {
	return []duty{
		{"report what this member is", u.report},
		{"bring its disk in line with the record", u.cleaner.Clean},
		{"do its part in a staging", u.attester.Attend},
		{"start what is scheduled", u.starter.StartDue},
		{"run the post hook after its turn", u.hooks.AfterTurn},
		{"move the upgrade", u.driver.Drive},
		{"bring the cluster to the form of a version that is completed", u.Conversion.Convert},
	}
}

// Run is the loop: read the record, do the one thing it asks, write what came
// of it. It returns when ctx is over.
func (u *Upgrader) Run(ctx context.Context) error {
	if err := u.trials.Clean(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		u.goOn(ctx, u.duties())
	}
	return ctx.Err()
}

// goOn is one pass, and the rest until the next.
func (u *Upgrader) goOn(ctx context.Context, duties []duty) {
	u.loop.Busy(0)
	began, changed, led := time.Now(), u.Store.Steered(), u.Cluster.Leadership()
	u.loop.Pass()
	acted, nap := u.pass(ctx, duties)
	u.loop.Busy(nap)
	if acted {
		return
	}
	select {
	case <-ctx.Done():
	case <-changed:
		if nap >= restEvery || u.troubles.lasting() {
			launch.Pause(ctx, time.Until(began.Add(restPause)))
		}
	case <-led:
	case <-u.loop.Woken():
	case <-time.After(nap):
	}
}

func (u *Upgrader) look() (ledger.Picture, error) { return ledger.Ledger{Records: u.Store}.Look() }

func (u *Upgrader) lookAtDaemon() (ledger.Picture, error) {
	p, err := u.look()
	return p.Daemon(), err
}

// pass looks once, and does at most one of the duties. It reports whether it acted, and if
// not, how long nothing needs to be looked at unless the record changes.
func (u *Upgrader) pass(ctx context.Context, duties []duty) (acted bool, nap time.Duration) {
	u.troubles.begin()
	p, err := u.look()
	if errors.Is(err, fsm.ErrNotFound) {
		return false, breath // not in a cluster yet
	}
	if u.Store.Fault() != nil {
		u.troubles.note(ctx, "continue after the store has stopped", u.follower.GoOn(ctx, p.Daemon()))
		return false, lateEvery
	}
	if err != nil {
		u.troubles.note(ctx, "read the record", err)
		return false, breath
	}
	u.timeline.Heed(p, u.Cluster.Leading())
	u.agent.Tend(p)
	u.prober.Heed(p.Daemon(), p.Record() == nil || schedule.Open(p.Record().Options, time.Now()))
	for _, d := range duties {
		u.loop.Busy(actLimit)
		acted, err := d.do(ctx, p)
		if err != nil {
			u.troubles.note(ctx, d.what, err)
			return false, breath
		}
		if acted {
			return true, 0
		}
	}
	if atRest(p) {
		return false, restEvery
	}
	return false, u.driver.Nap(p)
}

// atRest reports whether nothing of an upgrade comes by time alone: whatever begins one changes
// the record.
func atRest(p ledger.Picture) bool {
	over := func(up *model.Upgrade) bool { return up == nil || up.Completed && up.Turn == nil }
	return p.Staging == nil && over(p.Upgrade) && over(p.Release)
}

// report has this member be on record as what it is.
func (u *Upgrader) report(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	self := u.self(ctx, p)
	if reflect.DeepEqual(p.Members[self.ID], self) {
		return false, nil
	}
	return true, crash.Point("report", func() error {
		return u.propose(ctx, fsm.OpMemberReport, fsm.MemberReport{Member: self})
	})
}

// self is what this member has to report: who and what it is, and the verdict
// on its last attempt if it was reverted.
func (u *Upgrader) self(ctx context.Context, p ledger.Picture) model.Member {
	self := u.Self
	self.Issues = append(u.Own.Issues(), u.unkept(p)...)
	self.Issues = append(self.Issues, u.Keys.Issues()...)
	if u.Troubles != nil {
		self.Issues = append(self.Issues, u.Troubles()...)
	}
	if fsm.Gate(fsm.OpUpgradePass, p.Cluster) == nil {
		self.Services = u.agent.Reported(p.Members[self.ID].Services)
	} else if adopted, _ := u.agent.Instances(); len(adopted) > 0 {
		self.Issues = append(self.Issues, fmt.Sprintf("its host has adopted %s, and the cluster is at protocol level %d, which has no services: complete an upgrade of every member to this release", adopted[0].Service, p.Cluster.Level))
	}
	if before, known := p.Members[self.ID]; known {
		self.Verdict, self.Observer = before.Verdict, before.Observer
	}
	v, found, err := u.Own.Records().Verdict()
	u.troubles.note(ctx, "read the verdict on its last attempt", err)
	if err == nil && found && v.PutBack {
		self.Verdict = &model.Verdict{Upgrade: v.Upgrade, Attempt: v.Attempt, Reason: v.Reason}
	}
	return self
}

func (u *Upgrader) propose(ctx context.Context, op fsm.Op, body any) error {
	return ledger.Ledger{Proposer: u.Cluster}.Propose(ctx, op, body)
}
