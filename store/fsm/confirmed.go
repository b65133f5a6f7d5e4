package fsm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/model/lease"
)

// This file derives the states that a confirmation is bound to. Apply compares them, so they are part of the protocol:
// what they cover may change only with a protocol level.

// BoundTo returns an audited command that is applied only while the records are in the state s. Other commands are
// returned unchanged.
func (c Command) BoundTo(s confirm.State) Command {
	var a Audit
	if c.Op != OpAudit || !s.Kind.OnRecord() || json.Unmarshal(c.Body, &a) != nil {
		return c
	}
	a.Confirmed = s.String()
	c.Body = New(OpAudit, a).Body
	return c
}

// checkConfirmed returns ErrChanged unless the records are in the state that text names. An empty text names any.
func checkConfirmed(e entry, text string) error {
	if text == "" {
		return nil
	}
	shown, err := confirm.Parse(text)
	if err != nil {
		return ErrInvalid
	}
	now, err := NewView(e.tx).State(shown.Kind, shown.Name)
	if err == nil && now != shown {
		return ErrChanged
	}
	return err
}

// State returns the present state of a subject. For a kind that is not on record its value is confirm.None.
func (v *View) State(kind confirm.Kind, name string) (confirm.State, error) {
	none := confirm.State{Kind: kind, Name: name, Value: confirm.None}
	switch kind {
	case confirm.Blackout:
		holds, err := v.Holds()
		if b := holds.Blackout(name); b != nil {
			return BlackoutState(b.Blackout), err
		}
		return none, err
	case confirm.Schedule:
		s, err := v.namedSchedule(name)
		if s != nil {
			return ScheduleState(s.PatchSchedule), err
		}
		return none, err
	case confirm.BackupSchedule:
		r, err := v.ScheduledBackups()
		if r.Schedule != nil {
			return BackupScheduleState(*r.Schedule), err
		}
		return none, err
	case confirm.Withheld:
		all, err := v.Withheld()
		return WithheldState(name, all), err
	case confirm.Host:
		estate, err := v.Brief().estate()
		return LeaseState(name, estate), err
	case confirm.User:
		u, found, err := get[model.User](v.tx, bucketUsers, []byte(name))
		if found {
			return confirm.State{Kind: kind, Name: name, Value: u.Role}, err
		}
		return none, err
	case confirm.Receiver:
		box, err := Past{View: v}.Outbox()
		if box.Receiver(name) != nil {
			return confirm.State{Kind: kind, Name: name, Value: "set"}, err
		}
		return none, err
	case confirm.Profiles:
		return v.ProfilesState(strings.Split(name, "\n"))
	}
	up, err := v.Brief().Run(name)
	if err != nil || up == nil || !kind.OfRun() {
		return none, err
	}
	return RunState(kind, up), nil
}

// runFacts holds what decides the effect of an action. Progress is not among it: a person may take minutes to confirm.
type runFacts struct {
	Starts     int
	Reverting  bool
	Status     string          `json:",omitempty"`
	Completed  bool            `json:",omitempty"`
	Back       string          `json:",omitempty"`
	Schedule   *model.Schedule `json:",omitempty"`
	Paused     *model.Pause    `json:",omitempty"`
	Pass       string          `json:",omitempty"`
	Migrated   bool            `json:",omitempty"` // a migration has begun
	Outage     bool            `json:",omitempty"` // an outage is in progress
	OutageData bool            `json:",omitempty"` // an offline migration has begun
}

// RunState returns the state that decides the effect of an action on a run.
func RunState(action confirm.Kind, up *model.Upgrade) confirm.State {
	f := runFacts{Starts: up.Runs, Reverting: up.Rollback != "" || up.Phase == model.PhaseReverting}
	// A rollback does the same during a run as after it, unless there is data.
	dataAtStake := action == confirm.Rollback && len(up.Archive.Migrations) > 0
	if action != confirm.Rollback || dataAtStake {
		f.Status = up.Phase.Status()
	}
	switch action {
	case confirm.Start, confirm.Cancel:
		f.Schedule = up.Schedule
	case confirm.Resume:
		f.Paused = up.Paused
	case confirm.Complete:
		f.Pass = up.Pass
	case confirm.Rollback:
		f.Back = up.Back
		f.Migrated = up.Job != "" || len(up.Migrated) > 0
		f.OutageData = up.Outage != nil && len(up.Outage.Begun) > 0
	case confirm.Unstage:
		f.Completed = up.Completed
		f.Schedule = up.Schedule
		f.Outage = up.Outage.Active()
		f.OutageData = up.Outage != nil && len(up.Outage.Begun) > 0
	}
	return confirm.Of(action, up.ID, f)
}

// LeaseState returns the state of the named host: the ID of its maintenance, or else its step in a turn.
func LeaseState(name string, e lease.Estate) confirm.State {
	for _, m := range e.Maintenances {
		if e.Members[m.Member].Name == name {
			return confirm.State{Kind: confirm.Host, Name: name, Value: m.ID}
		}
	}
	for _, up := range e.Runs {
		for _, turn := range up.Turns() {
			if e.Members[turn.Member].Name != name {
				continue
			}
			if row := up.Member(turn.Member); row != nil {
				return confirm.Of(confirm.Host, name, fmt.Sprintf("%s %d %s", up.RunID(), turn.Attempt, row.Step))
			}
		}
	}
	return confirm.State{Kind: confirm.Host, Name: name, Value: confirm.None}
}

// BlackoutState returns the state of a blackout.
func BlackoutState(b model.Blackout) confirm.State { return confirm.Of(confirm.Blackout, b.Name, b) }

// ScheduleState returns the state of a patch schedule.
func ScheduleState(s model.PatchSchedule) confirm.State {
	return confirm.Of(confirm.Schedule, s.Name, s)
}

// BackupScheduleState returns the state of the backup schedule.
func BackupScheduleState(s model.BackupSchedule) confirm.State {
	return confirm.Of(confirm.BackupSchedule, "", s)
}

// WithheldState returns the state of the entry PACKAGE=VERSION, or of all entries of PACKAGE.
func WithheldState(name string, all []model.Withheld) confirm.State {
	pkg, version, _ := strings.Cut(name, "=")
	var facts []string
	for _, w := range all {
		if w.Package == pkg && cmp.Or(version, w.Version) == w.Version {
			facts = append(facts, fmt.Sprintf("%s %q %q %t", w.String(), w.Run, w.Reason, w.Blamed))
		}
	}
	return confirm.Of(confirm.Withheld, name, facts)
}

// ProfilesState returns the state of some profiles, which need not exist.
func (v *View) ProfilesState(names []string) (confirm.State, error) {
	all := make([]model.Profile, len(names))
	for i, name := range names {
		p, err := v.Profile(name)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return confirm.State{}, err
		}
		all[i] = p
	}
	return confirm.Of(confirm.Profiles, strings.Join(names, "\n"), all), nil
}
