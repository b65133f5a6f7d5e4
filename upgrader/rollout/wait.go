package rollout

import (
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
)

const (
	checkingLimit  = 2 * time.Minute
	verifyingLimit = 2 * time.Minute

	// DefaultDeadline is the time limit for a member's turn, as in Digital Rebar.
	DefaultDeadline = option.DefaultDeadline
	// DefaultProbation is how long a member must stay healthy before the next one restarts.
	DefaultProbation = option.DefaultProbation
)

// Limit returns the time limit of the current wait.
func Limit(u *model.Upgrade) time.Duration {
	if u.Outage.Active() {
		return outageLimit(u)
	}
	switch u.Phase {
	case model.PhaseChecking:
		if kind.Of(u).TakesHost { // allow time for the downloads
			return checkingLimit + u.Options.Await + u.Options.Deadline
		}
		// Allow time to unpack, check and back up.
		return checkingLimit + u.Options.Await + longestStagger(u) + 3*timeouts(u) + dataCheckTime(u)
	case model.PhaseVerifying:
		return verifyingLimit + longestStagger(u) + timeouts(u)
	}
	if kind.Of(u).AnyProcessResumes && u.Turn != nil && !kind.Dispatched(u) { // allow two probations, because a revert within the turn has its own
		return 2*u.Options.Probation + u.Options.Deadline
	}
	limit := u.Options.Deadline
	if u.Turn != nil && u.Turn.Wave > 0 {
		limit += longestStagger(u)
	}
	if p := TurnOf(u); p != nil && p.Step == model.StepProbation {
		limit += u.Options.Probation
	}
	return limit
}

// timeouts returns the sum of the services' step timeouts.
func timeouts(u *model.Upgrade) (sum time.Duration) {
	for _, b := range u.Archive.Services {
		sum += b.Timeout
	}
	return sum
}

// TurnOf returns the row of the member that has the turn, or nil. In a wave it is the first one.
func TurnOf(u *model.Upgrade) *model.Progress {
	if u.Turn == nil {
		return nil
	}
	return u.Member(u.Turn.Member)
}

// WaitKey identifies the current wait, whose clock restarts whenever the key changes. A turn from
// its grant to the member's return is one wait; probation and the canary test are others. Time
// outside the maintenance window is a separate wait that does not time out.
func WaitKey(u *model.Upgrade, open bool) string {
	p := TurnOf(u)
	switch {
	case u.Outage.Active():
		return fmt.Sprintf("outage, step %d%s", u.Outage.Step, jobIn(u))
	case spec.Baking(u):
		return "rolling, the first hosts bake"
	case kind.Dispatched(u) && u.Phase == model.PhaseRolling && (p != nil || open && u.Paused == nil):
		return fmt.Sprintf("rolling, run %d, progress %d", u.Runs, progressIn(u))
	case p != nil && u.Turn.Wave > 0: // one deadline for all of its turns
		return fmt.Sprintf("wave %d", u.Turn.Wave)
	case p != nil && (p.Service != "" || kind.Of(u).TakesHost):
		return fmt.Sprintf("turn of %s, attempt %d, %s", p.Key(), p.Attempt, p.Step)
	case HeldAtPoint(u):
		return "rolling, before the point of no return"
	case p == nil && u.Pass != "" && u.Paused == nil && open && u.Phase.Status() == "working":
		return fmt.Sprintf("%s, pass of %s, %d settled", u.Phase, u.Pass, settledIn(u))
	case p != nil && p.Step == model.StepProbation:
		return fmt.Sprintf("probation of %s, attempt %d, process %s", p.ID, p.Attempt, p.Boot)
	case p != nil:
		return fmt.Sprintf("turn of %s, attempt %d", p.ID, p.Attempt)
	case u.Phase.Status() == "working" && u.Paused != nil:
		return string(u.Phase) + ", paused"
	case u.Phase == model.PhaseRolling && !open:
		return "rolling, its window closed"
	case u.Phase == model.PhaseRolling, u.Phase == model.PhaseReverting:
		return fmt.Sprintf("%s, %d settled%s", u.Phase, settledIn(u), provenIn(u))
	}
	return fmt.Sprintf("%s, run %d%s", u.Phase, u.Runs, jobIn(u))
}

// progressIn counts the first grants, the claims and the ends of turns. To give a turn back and to get it again is no progress.
func progressIn(u *model.Upgrade) int {
	n := settledIn(u)
	for _, p := range u.Members {
		n += min(1, p.Attempt-p.Before)
		if Finished(p) {
			n++
		}
	}
	return n
}

// jobIn returns the part of a wait key that names the migration job.
func jobIn(u *model.Upgrade) string {
	if u.Job == "" {
		return ""
	}
	return ", job " + u.Job
}

func provenIn(u *model.Upgrade) string {
	if u.Proof == nil || u.Proof.Run != u.Runs {
		return ""
	}
	return ", proven"
}

// settledIn counts the rows of the current pass that no longer wait for a turn.
func settledIn(u *model.Upgrade) (n int) {
	for _, p := range u.Members {
		if p.Service == u.Pass && p.Step != model.StepWaiting && p.Step != model.StepReverting {
			n++
		}
	}
	return n
}

// Clock measures one wait on this member's monotonic clock, and adds the time that earlier leaders
// recorded. Told is the elapsed time that was last recorded.
type Clock struct {
	Key   string
	since time.Time
	base  time.Duration
	Told  time.Duration

	stands bool // see count
}

// Passed returns the duration of the wait with the given key. A new key restarts the clock.
func (c *Clock) Passed(w model.Wait, key string, now time.Time) time.Duration {
	if c.Key != key {
		*c = Clock{Key: key, since: now}
		if w.For == key {
			c.base, c.Told = w.Passed, w.Passed
		}
	}
	return c.base + now.Sub(c.since)
}

// count is Passed for the recorded wait w. With stands set, it does not count the time until its next call.
func (c *Clock) count(w model.Wait, now time.Time, stands bool) time.Duration {
	if c.stands {
		c.since = now
	}
	c.base = c.Passed(w, w.For, now)
	c.since = now
	c.stands = stands
	return c.base
}

// Yielding is the key of the wait for other work, a blackout or an alert. The run's own wait starts over after it.
const Yielding = "other work"

// Due reports whether another 5% of the limit has passed since the wait was last recorded.
func (c *Clock) Due(passed, limit time.Duration) bool { return passed-c.Told >= limit/20 }

// Fragments of transcript lines. They must not change, because clusters below protocol level 7
// depend on their wording.
const (
	PausedBy   = legacy.PausedBy
	HandedOver = legacy.HandedOver
	BackOn     = legacy.BackOn
	ItsTurn    = legacy.ItsTurn
	Unfit      = legacy.Unfit
)

// ByItself is the author recorded for automatic actions.
const ByItself = "theseus"

// UnderWay reports whether the upgrade has a wait that can time out.
func UnderWay(up *model.Upgrade) bool {
	return up.Phase.Status() == "working" || up.Turn != nil || up.Outage.Active()
}
