package autostart

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/schedule"
	"github.com/theseusd/theseus/upgrader/start"
	"github.com/theseusd/theseus/upgrader/table"
)

const (
	// TryEvery is how long the leader lets a start rest that was refused.
	TryEvery = 5 * time.Second
	// startLimit is how long a try may take.
	startLimit = 20 * time.Second
	// notesKept bounds the reasons that are noted of one schedule: an address in a
	// reason may make each of them new.
	notesKept = 20
)

// Cluster is what a Starter asks of the member's place in the cluster.
type Cluster interface {
	ledger.Proposer
	Leading() bool
}

// Config is what a Starter is made of.
type Config struct {
	Cluster Cluster
	// Obstacles returns the options that a start comes to, and what stands in its way.
	Obstacles func(context.Context, ledger.Picture, start.Request) (model.Options, []model.Finding, error)
	// Busy receives how long what follows may take.
	Busy func(time.Duration)
	Now  func() time.Time
}

// Starter starts what is scheduled. One goroutine calls it.
type Starter struct {
	Config
	tried time.Time // when a start was tried last
}

// New makes a Starter.
func New(c Config) *Starter { return &Starter{Config: c} }

// StartDue does what is due by the operator's clock, if this member leads.
func (a *Starter) StartDue(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	if p.Upgrade == nil {
		return false, nil
	}
	now := a.Now()
	s, at, err := a.look(p.Upgrade, now)
	if err != nil {
		return false, err
	}
	switch table.Decide(rows(), s) {
	case drop:
		return true, a.drop(ctx, p.Upgrade, schedule.NoteDropped+schedule.TooLate(p.Upgrade, at))
	case begin:
		a.tried = now
		return a.begin(ctx, p)
	case noteWindow:
		return a.note(ctx, p.Upgrade, schedule.NoteWindow+schedule.WindowText(p.Upgrade.Options.Window, now), "")
	}
	return false, nil
}

// look is the upgrade on record as of now, and when its start is due, or was.
func (a *Starter) look(up *model.Upgrade, now time.Time) (s situation, at time.Time, err error) {
	s = situation{Upgrade: up, leading: a.Cluster.Leading(), rested: now.Sub(a.tried) >= TryEvery, open: schedule.Open(up.Options, now)}
	if s.leading && up.Schedule != nil {
		s.hour, at, err = schedule.HourOf(up.Schedule, now)
	}
	return s, at, err
}

// begin tries what an operator's start does. A refusal is a line in the transcript, once.
func (a *Starter) begin(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	a.Busy(startLimit)
	up := p.Upgrade
	o := start.Request{Options: up.Schedule.Options, Exclude: []string{}}
	for _, id := range up.Schedule.Options.Exclude {
		if p.Members[id].ID != "" { // it was not removed since
			o.Exclude = append(o.Exclude, id)
		}
	}
	options, found, err := a.Obstacles(ctx, p, o)
	if err != nil {
		return false, err
	}
	if refusal := preflight.Refuse(found); refusal != nil {
		return a.note(ctx, up, schedule.NoteRefused+refusal.Error(), refusal.Error())
	}
	return true, a.propose(ctx, fsm.OpScheduleDue, fsm.ScheduleDue{
		ID: up.ID, Schedule: *up.Schedule, Members: start.Rows(p, up, options.Exclude),
		Note: start.Note(p, options, up.Schedule.By+", as scheduled") + start.Accepted(up.Schedule.By, found),
	})
}

// drop takes the schedule away that up shows, and no other.
func (a *Starter) drop(ctx context.Context, up *model.Upgrade, note string) error {
	return a.propose(ctx, fsm.OpUpgradeSchedule, fsm.UpgradeSchedule{ID: up.ID, Before: up.Schedule, Note: note, Dropped: up.ScheduleState != nil})
}

// note adds a line to the transcript, unless it was added since the start was scheduled. refusal is
// set if the line is about a refused start.
func (a *Starter) note(ctx context.Context, up *model.Upgrade, note, refusal string) (acted bool, err error) {
	if slices.Contains(schedule.Lines(up), note) || len(schedule.Issues(up)) >= notesKept {
		return false, nil
	}
	if refusal != "" && up.ScheduleState != nil {
		return true, a.propose(ctx, fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: up.ID, Note: note, Refusal: refusal})
	}
	return true, a.propose(ctx, fsm.OpUpgradeNote, fsm.UpgradeRef{ID: up.ID, Note: note})
}

// propose is no error when the upgrade has moved meanwhile: the next look shows it.
func (a *Starter) propose(ctx context.Context, op fsm.Op, body any) error {
	return ledger.IgnoreConflict(ledger.Ledger{Proposer: a.Cluster}.Propose(ctx, op, body))
}
