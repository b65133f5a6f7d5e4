package patch

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Blackouts returns the blackouts in the order of their beginnings.
func (s *Service) Blackouts(now time.Time) ([]model.BlackoutStatus, error) {
	p, err := s.Look()
	all := []model.BlackoutStatus{}
	for _, b := range p.Holds.Blackouts {
		all = append(all, blackoutStatus(p, b, now))
	}
	slices.SortFunc(all, func(a, b model.BlackoutStatus) int {
		return cmp.Or(timetext.Stored(a.From).Compare(timetext.Stored(b.From)), cmp.Compare(a.Name, b.Name))
	})
	return all, err
}

func blackoutStatus(p ledger.Picture, b lease.Blackout, now time.Time) model.BlackoutStatus {
	return model.BlackoutStatus{Blackout: b.Blackout, By: b.By, State: b.State(now), Hosts: namesOn(p, b.On)}
}

// hostsOn returns the IDs of the hosts that the selector of a blackout or a source matches, in the order of their names.
func hostsOn(p ledger.Picture, selector string) (ids []string) {
	for _, m := range byName(p.Members) {
		ids = append(ids, m.ID)
	}
	return lease.MatchingHosts(p.Estate(), selector, ids)
}

func namesOn(p ledger.Picture, selector string) []string {
	names := []string{}
	for _, id := range hostsOn(p, selector) {
		names = append(names, p.Members[id].Name)
	}
	return names
}

// lookNow is like Look, and includes every earlier write through another member.
func (s *Service) lookNow(ctx context.Context) (ledger.Picture, error) {
	if err := s.Cluster.ReadIndex(ctx); err != nil {
		return ledger.Picture{}, err
	}
	return s.Look()
}

// SetBlackout sets or replaces the blackout with that name. An unchanged one is not written.
func (s *Service) SetBlackout(ctx context.Context, b model.Blackout, by string) (none model.BlackoutStatus, err error) {
	p, err := s.lookNow(ctx)
	if err != nil {
		return none, err
	}
	now := time.Now()
	b, changes, err := planBlackout(p, b, now)
	if err != nil {
		return none, err
	}
	guards, err := s.readGuards()
	if err != nil {
		return none, err
	}
	stored := lease.Blackout{Blackout: b, By: by}
	if changes {
		err = s.Propose(ctx, fsm.OpBlackoutPut, fsm.BlackoutPut{Blackout: stored})
	} else {
		stored = *p.Holds.Blackout(b.Name)
	}
	status := blackoutStatus(p, stored, now)
	if status.State != model.BlackoutEnded {
		status.Notes = describeWindows(p, guards.schedules, b, now)
	}
	return status, err
}

// planBlackout returns a request's blackout in its stored form, and reports whether the record has another.
func planBlackout(p ledger.Picture, b model.Blackout, now time.Time) (_ model.Blackout, changes bool, err error) {
	old := p.Holds.Blackout(b.Name)
	from, until, err := timetext.Dates(b.From, b.Until, time.UTC, now)
	if err != nil {
		return b, false, model.Problemf(model.Malformed, "%v", err)
	}
	if b.From == "" && old != nil && continues(*old, until, now) {
		from = timetext.Stored(old.From)
	}
	typed := b
	b.From, b.Until = from.Format(time.RFC3339), until.Format(time.RFC3339)
	b.Reason = strings.TrimSpace(b.Reason)
	switch {
	case old != nil && old.Blackout == b:
		return b, false, nil
	case !until.After(now):
		err = model.Problemf(model.Malformed, "until: its end, %s, is in the past: give a later end, or remove the blackout", typed.Until)
	case !until.After(from):
		err = model.Problemf(model.Malformed, "until: %s is not after the beginning, %s: check both dates", typed.Until, b.From)
	case len(b.Reason) > patch.ReasonLimit || strings.ContainsFunc(b.Reason, unicode.IsControl):
		err = model.Problemf(model.Malformed, "reason: give one line of at most %d bytes", patch.ReasonLimit)
	case old == nil && len(p.Holds.Blackouts)-len(p.Holds.Ended(now)) >= lease.BlackoutLimit:
		err = model.Problemf(model.Refused, "%d blackouts are planned or active, which is the limit: "+
			"remove one with `theseus blackout remove NAME`", lease.BlackoutLimit)
	default:
		err = checkHold(p, "a blackout", b.Name, b.On)
	}
	return b, true, err
}

// continues reports whether a request without a beginning means the blackout that has its name: that one is active, or
// has had the same end. Otherwise the name is reused, and the windows in between were not in a blackout.
func continues(old lease.Blackout, until, now time.Time) bool {
	if old.State(now) == model.BlackoutEnded {
		return until.Equal(timetext.Stored(old.Until))
	}
	return old.State(now) == model.BlackoutActive
}

// checkHold checks the name and the selector of a blackout or a source of alerts.
func checkHold(p ledger.Picture, noun, name, on string) error {
	if !scheduleName.MatchString(name) {
		return model.Problemf(model.Malformed, "%.70q cannot name %s: use 1 to 63 ASCII letters, digits, - and _", name, noun)
	}
	if _, err := label.Select(on, p.Members, p.Labels); on != "" && err != nil {
		return model.Problemf(model.Refused, "on: %v", err)
	}
	return nil
}

// RemoveBlackout ends a blackout. An unknown name is an error, since the one that was meant would go on.
func (s *Service) RemoveBlackout(ctx context.Context, name string) error {
	p, err := s.lookNow(ctx)
	if err != nil {
		return err
	}
	if p.Holds.Blackout(name) == nil {
		return model.Problemf(model.NotFound, "there is no blackout %.70q: see `theseus blackout list`", name).About("blackouts", name)
	}
	return s.Propose(ctx, fsm.OpBlackoutDelete, fsm.HoldRef{Name: name})
}
