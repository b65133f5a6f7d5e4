package report

import (
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file estimates when a rollout ends. It uses the durations of the rollout's turns so far, or else the
// turns of the last upgrade on record. Without either there is no estimate.

// TurnTimes returns the duration of each member's turn, without probation. For an upgrade of services it
// covers the current pass.
func TurnTimes(up *model.Upgrade) map[string]time.Duration { return turnTimes(up, up.Pass) }

// turnTimes returns the turn times of one service; "" is theseusd.
func turnTimes(up *model.Upgrade, service string) turns {
	times := map[string]time.Duration{}
	for _, row := range up.Members {
		took, _ := timetext.Between(row.Claimed, row.Settled)
		if took > 0 && row.Step != model.StepFailed && row.Service == service {
			times[row.ID] = max(0, took-up.Options.Probation)
		}
	}
	return times
}

// turns maps member IDs to the duration of their last turn.
type turns map[string]time.Duration

// expected returns the expected duration of a member's turn: the duration of its last turn, or else the mean of
// the other members' turns.
func (t turns) expected(member string) time.Duration {
	if took, known := t[member]; known {
		return took
	}
	mean := time.Duration(0)
	for _, one := range t {
		mean += one / time.Duration(len(t))
	}
	return mean
}

// lastTurns returns the turn times of the newest upgrade that has any for a service; "" is theseusd.
func lastTurns(past []model.Upgrade, service string) turns {
	for i := range past {
		if times := turnTimes(&past[i], service); len(times) > 0 {
			return times
		}
	}
	return nil
}

// RolloutTime estimates from past upgrades how long the members' turns take in sequence. It returns 0 if that
// is unknown.
func RolloutTime(past []model.Upgrade, members []string, probation time.Duration) time.Duration {
	return PassTime(past, "", members, probation)
}

// PassTime is like RolloutTime for the hosts of a service, and uses only upgrades of that service.
func PassTime(past []model.Upgrade, service string, members []string, probation time.Duration) (all time.Duration) {
	times := lastTurns(past, service)
	if len(times) == 0 {
		return 0
	}
	for _, id := range members {
		all += times.expected(id) + probation
	}
	return all
}

// PhaseTime returns the duration of a phase in the newest upgrade that got through that phase, or 0 if there is
// none.
func PhaseTime(past []model.Upgrade, phase model.Phase) time.Duration {
	for i := range past {
		if took := PhaseTimes(ReadTranscript(&past[i], nil))[phase]; took > 0 {
			return took
		}
	}
	return 0
}

// stepBegan returns the start of the current turn, or else of the wait for one.
func stepBegan(up *model.Upgrade) time.Time {
	if row := rollout.TurnOf(up); row != nil && up.Turn.Claimed {
		return timetext.Stored(row.Claimed)
	}
	last := timetext.Stored(up.Since)
	proved := time.Time{}
	if up.Proof != nil {
		proved = timetext.Stored(up.Proof.At)
	}
	for _, t := range []time.Time{timetext.Stored(up.Wait.At).Add(-up.Wait.Passed), lastSettled(up), proved} {
		if t.After(last) {
			last = t
		}
	}
	return last
}

func lastSettled(up *model.Upgrade) (last time.Time) {
	for _, row := range up.Members {
		if t := timetext.Stored(row.Settled); t.After(last) {
			last = t
		}
	}
	return last
}

// EndOfTurns estimates when the last member's turn ends. It returns "" if there is no basis for an
// estimate, or if that time has passed. past holds the earlier upgrades, newest first.
func EndOfTurns(p ledger.Picture, up *model.Upgrade, past []model.Upgrade, now time.Time) string {
	rows, probation := turnsLeft(up, p.Members), up.Options.Probation
	if len(rows) == 0 || up.Paused != nil || up.Stop || up.Rollback != "" || up.Wait.Why != "" || !rollout.InWindow(up.Options, now) || waitsAtPoint(up) {
		return ""
	}
	known := append([]model.Upgrade{*up}, lists.Without(past, func(u model.Upgrade) bool { return u.ID == up.ID })...)
	var first, later time.Duration
	for i, row := range rows {
		times := lastTurns(known, row.Service)
		switch {
		case len(times) == 0:
			return ""
		case i == 0:
			first = times.expected(row.ID)
		default:
			later += times.expected(row.ID) + probation
		}
	}
	end := stepBegan(up).Add(first + probation + later)
	earliest := now.Add(probation + later) // a turn that is overdue still needs its full probation
	if rows[0].Step == model.StepProbation {
		began := waitBegan(up)
		if up.Turn.Wave > 0 {
			began = rows[0].Since
		}
		end = timetext.Stored(began).Add(probation + later)
		earliest = now.Add(later)
	}
	if !end.After(now) {
		return ""
	}
	if end.Before(earliest) {
		end = earliest
	}
	return stampOf(end)
}

// EndOfDispatch is like EndOfRollout for a run whose hosts go beside others. Its slowest group sets the time, unless
// the option parallel does. There is no estimate before the first turn or the bake has ended.
func EndOfDispatch(p ledger.Picture, up *model.Upgrade, now time.Time) string {
	times := turnTimes(up, "")
	bakes := len(up.Options.First) > 0 && (up.Bake == nil || !up.Bake.Over)
	rests := bakes || up.Paused != nil || up.Stop || p.Held(up, now)
	if len(times) == 0 || rests || spec.Halted(up) || Obstacle(p, up) != "" || !rollout.InWindow(up.Options, now) {
		return ""
	}
	turn := times.expected("") + up.Options.Probation
	left := map[string]time.Duration{}
	for _, row := range up.Members {
		if t := up.TurnOf(row.ID); t != nil && t.Claimed {
			left[row.ID] = max(0, timetext.Stored(row.Claimed).Add(turn).Sub(now))
		} else if row.Step == model.StepWaiting {
			left[row.ID] = turn
		}
	}
	groups := p.Estate().Groups(up.Options.More[model.OptionApart])
	groups = append(groups, lease.Group{Hosts: slices.Collect(maps.Keys(left)), Budget: spec.Parallel(up)})
	if kind.Of(up).MayReboot(up.Archive) {
		groups = append(groups, lease.Voters(votersOf(p)))
	}
	var longest time.Duration
	for _, g := range groups {
		var sum time.Duration
		for _, id := range g.Hosts {
			sum += left[id]
			longest = max(longest, left[id], sum/time.Duration(g.Budget))
		}
	}
	if longest < time.Second {
		return ""
	}
	return stampOf(now.Add(longest))
}

// waitsAtPoint reports whether the upgrade still has to soak, or wait for an operator, before a point of no
// return.
func waitsAtPoint(up *model.Upgrade) bool {
	ahead := up.Phase == model.PhaseRolling && up.NoReturn == nil && up.Approved == "" && PointOf(up) != nil
	return ahead && (up.Options.Hold || up.Soaked < up.Options.Soak)
}

// turnsLeft returns the members whose turn is not over, beginning with the one that has the turn. For a wave
// it returns only one host.
func turnsLeft(up *model.Upgrade, members map[string]model.Member) (rows []model.Progress) {
	if row := rollout.TurnOf(up); row != nil {
		rows = append(rows, *row)
	}
	waiting := map[string][]model.Progress{}
	var services []string
	for _, row := range up.Members {
		holds := row.Service == up.Pass && up.TurnOf(row.ID) != nil
		switch {
		case holds, row.Step != model.StepWaiting && row.Step != model.StepReverting:
		case kind.Of(up).RestartsMember && !members[row.ID].Observer:
			rows = append(rows, row)
		default:
			waiting[row.Service] = append(waiting[row.Service], row)
			services = append(services, row.Service)
		}
	}
	for _, name := range slices.Compact(services) {
		for wave := range slices.Chunk(waiting[name], service.MaxUnavailable(up, name)) {
			rows = append(rows, wave[0])
		}
	}
	return rows
}

// ExpectedEnd returns the expected end in a tracking profile, or the zero time. After that time the profile
// must be rendered again, even if no record has changed.
func ExpectedEnd(p model.Profile) time.Time {
	text, _ := p.Params["expected-end"].(string)
	return timetext.Stored(text)
}

// Blocked reports whether the rollout cannot continue after the current turn, because another participant
// cannot work.
func Blocked(p ledger.Picture, up *model.Upgrade) bool {
	for id := range p.Unable {
		row, turn := up.Member(id), up.TurnOf(id)
		if row != nil && rollout.Included(*row) && (turn == nil || !turn.Claimed) {
			return true
		}
	}
	return false
}

// Outlived reports whether a profile's expected end has passed.
func Outlived(p model.Profile) bool {
	end := ExpectedEnd(p)
	return !end.IsZero() && !end.After(time.Now())
}
