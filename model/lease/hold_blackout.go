package lease

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// BlackoutLimit is the number of blackouts, and of those in HoldRecord.Past. An ended one makes room for a new one.
const BlackoutLimit = 64

// Blackout is a stored blackout.
type Blackout struct {
	model.Blackout
	By string `json:"by"`
}

// State places the blackout in time.
func (b Blackout) State(now time.Time) model.BlackoutState {
	switch {
	case now.Before(timetext.Stored(b.From)):
		return model.BlackoutPlanned
	case now.Before(timetext.Stored(b.Until)):
		return model.BlackoutActive
	}
	return model.BlackoutEnded
}

// Blackout returns the blackout with a name, or nil.
func (r HoldRecord) Blackout(name string) *Blackout {
	if i := slices.IndexFunc(r.Blackouts, func(b Blackout) bool { return b.Name == name }); i >= 0 {
		return &r.Blackouts[i]
	}
	return nil
}

// Ended returns the names of the blackouts that have ended, in the order in which they were set.
func (r HoldRecord) Ended(now time.Time) (names []string) {
	for _, b := range r.Blackouts {
		if b.State(now) == model.BlackoutEnded {
			names = append(names, b.Name)
		}
	}
	return names
}

// PutBlackout adds or replaces a blackout, and reports whether there was room. now is RFC 3339.
func (r *HoldRecord) PutBlackout(b Blackout, now string) bool {
	replaces := r.RemoveBlackout(b.Name, now)
	for _, name := range r.Ended(timetext.Stored(now)) {
		if len(r.Blackouts) >= BlackoutLimit {
			r.RemoveBlackout(name, now)
		}
	}
	if len(r.Blackouts) >= BlackoutLimit && !replaces { // a restore may have exceeded the limit
		return false
	}
	r.Blackouts = append(r.Blackouts, b)
	return true
}

// RemoveBlackout reports whether there was a blackout with that name. now is RFC 3339.
func (r *HoldRecord) RemoveBlackout(name, now string) bool {
	old := r.Blackout(name)
	if old == nil {
		return false
	}
	if old.State(timetext.Stored(now)) != model.BlackoutPlanned {
		past := *old
		if past.State(timetext.Stored(now)) == model.BlackoutActive {
			past.Until = now
		}
		r.Past = append(r.Past[max(0, len(r.Past)+1-BlackoutLimit):], past)
	}
	r.Blackouts = slices.DeleteFunc(r.Blackouts, func(b Blackout) bool { return b.Name == name })
	return true
}

// BlackoutsOn returns the blackouts that hold any of some hosts at a time.
func (r HoldRecord) BlackoutsOn(ids []string, e Estate, at time.Time) (all []RunHold) {
	for _, b := range r.Blackouts {
		if b.State(at) != model.BlackoutActive {
			continue
		}
		h := RunHold{Cause: model.WaitBlackout, Name: b.Name, Hosts: MatchingHosts(e, b.On, ids), Since: b.From, Until: b.Until,
			Why: "the end of the blackout " + b.Name + " at " + b.Until}
		if b.Reason != "" {
			h.Why += " (" + b.Reason + ")"
		}
		if len(h.Hosts) > 0 {
			all = append(all, h)
		}
	}
	return all
}

// NextFree returns the first time from t on at which a window is open, and none of some hosts is or was in a blackout.
// next is that window's method Next.
func (r HoldRecord) NextFree(ids []string, e Estate, next func(time.Time) time.Time, t time.Time) time.Time {
	all := HoldRecord{Blackouts: slices.Concat(r.Blackouts, r.Past)}
	for {
		t = next(t)
		holds := all.BlackoutsOn(ids, e, t)
		if len(holds) == 0 {
			return t
		}
		t = timetext.Stored(holds[0].Until)
	}
}
