package control

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in autostart*.go runs on the leader. It starts a scheduled upgrade when its time comes, or
// records why it could not. Times and windows use the wall clock; see rollout/schedule.go. The
// decisions are in autostart_table.go.

const (
	// TryEvery is the retry delay after a refused start.
	TryEvery = 5 * time.Second
	// startLimit is how long one try may take.
	startLimit = 20 * time.Second
	// notesKept limits how many refusals are added to the transcript per schedule. The limit is needed
	// because each refusal's text may differ, for example in an address.
	notesKept = 20
)

// Starter starts scheduled upgrades. It is not safe for concurrent use.
type Starter struct {
	*node.Node
	Checker Obstacles
	Now     func() time.Time

	tried time.Time // time of the last try
}

// StartDue acts only on the leader. It starts a scheduled upgrade that is due, drops one that is overdue, or
// notes in the transcript that the window is closed.
func (a *Starter) StartDue(ctx context.Context, p ledger.Picture, up *model.Upgrade) (acted bool, err error) {
	if up == nil {
		return false, nil
	}
	now := a.Now()
	s, at, err := a.look(up, now)
	if err != nil {
		return false, err
	}
	switch rollout.Decide(rows(), s) {
	case drop:
		return true, a.drop(ctx, up, rollout.NoteDropped+rollout.TooLate(up, at))
	case begin:
		a.tried = now
		return a.begin(ctx, p, up)
	case noteWindow:
		return a.note(ctx, up, rollout.NoteWindow+rollout.WindowText(up.Options.Window, now), "")
	}
	return false, nil
}

// look returns the current situation, and the time at which the start is or was due.
func (a *Starter) look(up *model.Upgrade, now time.Time) (s situation, at time.Time, err error) {
	s = situation{Upgrade: up, leading: a.Cluster.Leading(), retryDue: now.Sub(a.tried) >= TryEvery, open: rollout.InWindow(up.Options, now)}
	if s.leading && up.Schedule != nil {
		s.hour, at, err = rollout.HourOf(up.Schedule, now)
	}
	return s, at, err
}

// begin tries to start the scheduled upgrade, with the same checks as a manual start. Each distinct refusal
// is noted once in the transcript.
func (a *Starter) begin(ctx context.Context, p ledger.Picture, up *model.Upgrade) (acted bool, err error) {
	a.Loop.Busy(startLimit)
	o := StartRequest{Options: up.Schedule.Options, Exclude: []string{}, Unattended: true}
	for _, id := range up.Schedule.Options.Exclude {
		if p.Members[id].ID != "" { // skip members that have been removed since
			o.Exclude = append(o.Exclude, id)
		}
	}
	options, found, err := a.Checker.Obstacles(ctx, p, up, o, Quickly)
	if err != nil {
		return false, err
	}
	if refusal := preflight.Refuse(found); refusal != nil {
		return a.note(ctx, up, rollout.NoteRefused+refusal.Error(), refusal.Error())
	}
	return true, a.propose(ctx, fsm.OpScheduleDue, fsm.ScheduleDue{
		ID: up.ID, Schedule: *up.Schedule, Members: RowsFor(p, up, options),
		Note: FirstNote(p, up, options, up.Schedule.By+", as scheduled") + AcceptedFindings(up.Schedule.By, found),
	})
}

// drop deletes up's schedule, unless it has been replaced meanwhile.
func (a *Starter) drop(ctx context.Context, up *model.Upgrade, note string) error {
	return a.propose(ctx, fsm.OpUpgradeSchedule, fsm.UpgradeSchedule{ID: up.ID, Before: up.Schedule, Note: note, Dropped: up.ScheduleState != nil})
}

// note adds a line to the transcript, unless the same line was added since the start was scheduled. refusal
// is set if the line is about a refused start.
func (a *Starter) note(ctx context.Context, up *model.Upgrade, note, refusal string) (acted bool, err error) {
	if slices.Contains(rollout.ScheduleLines(up), note) || len(rollout.ScheduleIssues(up)) >= notesKept {
		return false, nil
	}
	if refusal != "" && up.ScheduleState != nil {
		return true, a.propose(ctx, fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: up.ID, Note: note, Refusal: refusal})
	}
	return true, a.propose(ctx, fsm.OpUpgradeNote, fsm.UpgradeRef{ID: up.ID, Note: note})
}

// propose commits a command. It ignores a conflict, since the next read of the record shows the change that
// caused it.
func (a *Starter) propose(ctx context.Context, op fsm.Op, body any) error {
	return ledger.IgnoreConflict(a.Propose(ctx, op, body))
}
