package drive

import (
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// queue follows the trial runs, restarts or verifications that this member waits for; see rollout.Queued.
type queue struct {
	phase   string    // with its run and wave
	length  int       // members that wait
	since   time.Time // when length last changed
	longest time.Duration
}

// longestPause returns the longest time of this phase in which no member has finished. Later progress does not reset it, so that
// members that are slow or down delay the others only once.
func (q *queue) longestPause(up *model.Upgrade, now time.Time) time.Duration {
	if phase := fmt.Sprint(up.RunID(), up.Phase, up.Waves); phase != q.phase {
		*q = queue{phase: phase, since: now}
	}
	if length := len(rollout.Queued(up)); length != q.length {
		q.length = length
		q.since = now
	}
	q.longest = max(q.longest, now.Sub(q.since))
	return q.longest
}
