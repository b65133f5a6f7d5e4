package rollout

import (
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

const (
	checkingLimit  = 2 * time.Minute
	verifyingLimit = 2 * time.Minute

	// DefaultDeadline is a member's time for its whole turn, as in Digital Rebar.
	DefaultDeadline = time.Hour
	// DefaultProbation is how long a member must be well before the next goes.
	DefaultProbation = 10 * time.Second
)

// Limit is the end of the present wait.
func Limit(u *model.Upgrade) time.Duration {
	switch u.Phase {
	case model.PhaseChecking:
		return checkingLimit + u.Options.Await + 3*timeouts(u) // unpack, check, backup
	case model.PhaseVerifying:
		return verifyingLimit + timeouts(u)
	}
	if u.OfServices() && u.Turn != nil { // a revert within the turn has a probation of its own
		return 2*u.Options.Probation + u.Options.Deadline
	}
	if p := TurnOf(u); p != nil && p.Step == model.StepProbation {
		return u.Options.Probation + u.Options.Deadline
	}
	return u.Options.Deadline
}

// timeouts is the sum of the limits of one step of each service.
func timeouts(u *model.Upgrade) (sum time.Duration) {
	for _, b := range u.Archive.Services {
		sum += b.Timeout
	}
	return sum
}

// TurnOf is the member whose turn it is, or nil.
func TurnOf(u *model.Upgrade) *model.Progress {
	if u.Turn == nil {
		return nil
	}
	return u.Member(u.Turn.Member)
}

// WaitKey names the present wait. Its clock starts anew when the name changes:
// a turn is one wait from its grant until the member is back, probation another,
// and so is finding out whether the first member's new version works.
// Waiting for a window to open is none that runs out.
func WaitKey(u *model.Upgrade, open bool) string {
	p := TurnOf(u)
	switch {
	case p != nil && p.Service != "":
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

// jobIn names the migration that is waited for.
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

// settledIn counts the members that are through with the phase.
func settledIn(u *model.Upgrade) (n int) {
	for _, p := range u.Members {
		if p.Service == u.Pass && p.Step != model.StepWaiting && p.Step != model.StepReverting {
			n++
		}
	}
	return n
}

// Clock measures one wait on this member's monotonic clock, on top of what
// earlier leaders wrote down of it.
type Clock struct {
	Key   string
	since time.Time
	base  time.Duration
	Told  time.Duration
}

// Passed is how long the wait named key has lasted.
func (c *Clock) Passed(w model.Wait, key string, now time.Time) time.Duration {
	if c.Key != key {
		*c = Clock{Key: key, since: now}
		if w.For == key {
			c.base, c.Told = w.Passed, w.Passed
		}
	}
	return c.base + now.Sub(c.since)
}

// Due reports whether another twentieth of the wait has gone by unrecorded.
func (c *Clock) Due(passed, limit time.Duration) bool { return passed-c.Told >= limit/20 }

// Span is a duration without its noughts: 1h and not 1h0m0s.
func Span(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// What the transcript says in other words than phases and steps, for who reads it as data.
const (
	PausedBy   = "paused by "
	HandedOver = "handed leadership to "     // begins what is said of a leader that another member has taken over from
	BackOn     = "back on "                  // of one that runs the version before again, and waits
	ItsTurn    = "its turn to be reverted"   // of one that is to run the version before again
	Unfit      = "there, and it is reverted" // ends what is said of one on which the new version does not work
)

// ByItself is who makes what nobody asked for.
const ByItself = "theseus"

// UnderWay reports whether there is a wait that may run out.
func UnderWay(up *model.Upgrade) bool { return up.Phase.Status() == "working" || up.Turn != nil }
