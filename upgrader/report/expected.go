package report

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/schedule"
	"github.com/theseusd/theseus/upgrader/transcript"
)

// When a rollout is expected to be through: by how long the turns in it took, or else
// those of the last upgrade on record. Without either nothing is said.

// TurnTimes are how long turns took in an upgrade, by member, without their probation.
// In an upgrade of services they are those of the current pass.
func TurnTimes(up *model.Upgrade) map[string]time.Duration { return turnTimes(up, up.Pass) }

// turnTimes returns the turn times of one service; "" is theseusd.
func turnTimes(up *model.Upgrade, service string) turns {
	times := map[string]time.Duration{}
	for _, row := range up.Members {
		began, errBegan := time.Parse(time.RFC3339Nano, row.Claimed)
		ended, errEnded := time.Parse(time.RFC3339Nano, row.Settled)
		if took := ended.Sub(began); errBegan == nil && errEnded == nil && took > 0 && row.Step != model.StepFailed && row.Service == service {
			times[row.ID] = max(0, took-up.Options.Probation)
		}
	}
	return times
}

// turns are TurnTimes that somebody can be expected to repeat.
type turns map[string]time.Duration

// of is how long the turn of a member is expected to take: as its last one, or as those of others.
func (t turns) of(member string) time.Duration {
	if took, known := t[member]; known {
		return took
	}
	mean := time.Duration(0)
	for _, one := range t {
		mean += one / time.Duration(len(t))
	}
	return mean
}

// lastTurns are those of the newest upgrade that had any for a service; "" is theseusd.
func lastTurns(past []model.Upgrade, service string) turns {
	for i := range past {
		if times := turnTimes(&past[i], service); len(times) > 0 {
			return times
		}
	}
	return nil
}

// RolloutTime is how long it is expected to take until members have gone one after the other,
// by the upgrades before; 0 is not known.
func RolloutTime(past []model.Upgrade, members []string, probation time.Duration) time.Duration {
	return PassTime(past, "", members, probation)
}

// PassTime is RolloutTime for the hosts of a service, by the upgrades of that service only.
func PassTime(past []model.Upgrade, service string, members []string, probation time.Duration) (all time.Duration) {
	times := lastTurns(past, service)
	if len(times) == 0 {
		return 0
	}
	for _, id := range members {
		all += times.of(id) + probation
	}
	return all
}

// PhaseTime is how long the newest upgrade was in a phase that has got through it; 0 is not known.
func PhaseTime(past []model.Upgrade, phase model.Phase) time.Duration {
	for i := range past {
		if took := transcript.Spent(transcript.Read(&past[i], nil))[phase]; took > 0 {
			return took
		}
	}
	return 0
}

// stepBegan is when the present turn began, or else the wait for one.
func stepBegan(up *model.Upgrade) time.Time {
	at := func(stamp string) time.Time {
		t, _ := time.Parse(time.RFC3339Nano, stamp) // long ago if there is none
		return t
	}
	if row := rollout.TurnOf(up); row != nil && up.Turn.Claimed {
		return at(row.Claimed)
	}
	last := at(up.Since)
	proved := time.Time{}
	if up.Proof != nil {
		proved = at(up.Proof.At)
	}
	for _, t := range []time.Time{at(up.Wait.At).Add(-up.Wait.Passed), lastSettled(up, at), proved} {
		if t.After(last) {
			last = t
		}
	}
	return last
}

func lastSettled(up *model.Upgrade, at func(string) time.Time) (last time.Time) {
	for _, row := range up.Members {
		if t := at(row.Settled); t.After(last) {
			last = t
		}
	}
	return last
}

// EndOfRollout is when the last member is expected to be through, the present one
// included; "" when nothing supports it, or that time has passed. past are the upgrades before, the newest first.
func EndOfRollout(up *model.Upgrade, past []model.Upgrade, now time.Time) string {
	rows, probation := turnsLeft(up), up.Options.Probation
	if len(rows) == 0 || up.Paused != nil || up.Stop || up.Rollback != "" || up.Wait.Why != "" || !schedule.Open(up.Options, now) || waitsAtPoint(up) {
		return ""
	}
	known := append([]model.Upgrade{*up}, slices.DeleteFunc(slices.Clone(past), func(u model.Upgrade) bool { return u.ID == up.ID })...)
	var first, later time.Duration
	for i, row := range rows {
		times := lastTurns(known, row.Service)
		switch {
		case len(times) == 0:
			return ""
		case i == 0:
			first = times.of(row.ID)
		default:
			later += times.of(row.ID) + probation
		}
	}
	end := stepBegan(up).Add(first + probation + later)
	earliest := now.Add(probation + later) // a turn that is late still has all of its probation to come
	if rows[0].Step == model.StepProbation {
		began := waitBegan(up)
		if up.Turn.Wave > 0 {
			began = rows[0].Since
		}
		end = timeOf(began).Add(probation + later)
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

// waitsAtPoint reports whether a soak or a hold before a point of no return is not over yet.
func waitsAtPoint(up *model.Upgrade) bool {
	ahead := up.Phase == model.PhaseRolling && up.NoReturn == nil && up.Approved == "" && PointOf(up) != nil
	return ahead && (up.Options.Hold || up.Soaked < up.Options.Soak)
}

// turnsLeft returns the members whose turn is not over, beginning with the one that has it. One
// host stands for each wave.
func turnsLeft(up *model.Upgrade) (rows []model.Progress) {
	if row := rollout.TurnOf(up); row != nil {
		rows = append(rows, *row)
	}
	waiting := map[string][]model.Progress{}
	var services []string
	for _, row := range up.Members {
		holds := row.Service == up.Pass && up.TurnOf(row.ID) != nil
		if !holds && (row.Step == model.StepWaiting || row.Step == model.StepReverting) {
			waiting[row.Service], services = append(waiting[row.Service], row), append(services, row.Service)
		}
	}
	for _, service := range slices.Compact(services) {
		for wave := range slices.Chunk(waiting[service], pass.MaxUnavailable(up, service)) {
			rows = append(rows, wave[0])
		}
	}
	return rows
}

// ExpectedEnd is the one that a tracking profile states; the zero time is none. From then
// on the profile is to be rendered anew, though no record has changed.
func ExpectedEnd(p model.Profile) time.Time {
	text, _ := p.Params["expected-end"].(string)
	end, _ := time.Parse(time.RFC3339, text)
	return end
}

// Blocked reports whether nobody can go after the member that is out: another one that
// takes part cannot do its part.
func Blocked(p ledger.Picture) bool {
	for id := range p.Unable {
		row, turn := p.Upgrade.Member(id), p.Upgrade.TurnOf(id)
		if row != nil && rollout.Included(*row) && (turn == nil || !turn.Claimed) {
			return true
		}
	}
	return false
}

// Outlived reports whether the end has passed that a profile expects.
func Outlived(p model.Profile) bool {
	end := ExpectedEnd(p)
	return !end.IsZero() && !end.After(time.Now())
}
