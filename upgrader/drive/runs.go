package drive

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Drive performs the next action that the tables choose for one of the runs, and reports whether there was one. The error
// of one run does not hold up the others.
func (d *Driver) Drive(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	maps.DeleteFunc(d.keyed, func(id string, _ *Driver) bool { return p.ByID(id) == nil })
	d.lineUp(p)
	first := p.OrRelease(p.Default())
	if fsm.Keyed(p.Cluster.Level, first) && rollout.CatchUpDue(p.Release, p.Parked, d.See(p, nil)) {
		first = p.OrRelease(nil) // a patch or a restart must not hide the release from a late member
	}
	acted, err = d.driveFirst(ctx, p, first)
	for _, up := range p.Beside(first) {
		if acted && err == nil {
			break
		}
		otherActed, otherErr := d.of(p, up).drive(ctx, p, up)
		acted = acted || otherActed
		err = errors.Join(err, otherErr)
	}
	return acted, err
}

// of returns the Driver that keeps the clocks and answers for a run.
func (d *Driver) of(p ledger.Picture, up *model.Upgrade) *Driver {
	if !fsm.Keyed(p.Cluster.Level, up) {
		return d
	}
	if d.keyed == nil {
		d.keyed = map[string]*Driver{}
	}
	if d.keyed[up.ID] == nil {
		d.keyed[up.ID] = New(d.Config)
	}
	return d.keyed[up.ID]
}

// answersAge is how long rollout.Dispatch uses the members' answers.
const answersAge = 5 * time.Second

// dispatch performs the next action of rollout.Dispatch.
func (d *Driver) dispatch(ctx context.Context, p ledger.Picture, up *model.Upgrade) (acted bool, err error) {
	if !d.leading || !kind.Dispatched(up) {
		return false, nil
	}
	if d.Now().Sub(d.asked) > answersAge {
		d.answered = nil
	}
	switch a := rollout.Dispatch(up, d.See(p, up)); {
	case a.Op != "":
		return true, d.Propose(ctx, a.Op, a.Body)
	case a.Do == rollout.Ping:
		var found Survey
		found, err = d.Services.Survey(ctx, p, up)
		d.answered, d.reasons = found.Healthy, found.Reasons
		d.asked = d.Now()
	case a.Do != "":
		err = d.Services.Do(ctx, p, up, a)
	default:
		return false, nil
	}
	if errors.Is(err, ErrPending) {
		return false, nil
	}
	return true, err
}

// noteAbsences updates for how long each pinged member has been silent. gone holds the IDs of those that did not answer.
func (d *Driver) noteAbsences(pinged map[string]model.Member, gone []string) {
	before := d.absentSince
	d.absentSince = map[string]time.Time{}
	for id := range pinged {
		d.absentSince[id] = time.Time{}
	}
	for _, id := range gone {
		d.absentSince[id] = cmp.Or(before[id], d.pinged)
	}
}

// absences returns rollout.Observed.Absent.
func (d *Driver) absences() map[string]time.Duration {
	all := map[string]time.Duration{d.Self.ID: 0}
	for id, since := range d.absentSince {
		all[id] = 0
		if !since.IsZero() {
			all[id] = max(d.pinged.Sub(since), time.Nanosecond)
		}
	}
	return all
}
