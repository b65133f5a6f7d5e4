package rollout

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/store/fsm"
)

// A migration that blocks other writes must make progress, that is, reach new checkpoints (S37). If
// it stalls, the leader pauses it and writes are accepted again. The time without progress is
// recorded, so a new leader continues the count.

// StalledBy prefixes JobMigration.Paused for a stalled migration.
const StalledBy = legacy.StalledBy

// StallWait prefixes the key of the wait for a migration's next checkpoint.
const StallWait = "progress of "

// StallOf returns how long the named migration may go without progress.
func StallOf(up *model.Upgrade, name string) time.Duration {
	if up.Options.Stall > 0 {
		return up.Options.Stall
	}
	if m := up.Archive.Migration(name); m != nil && m.Stall > 0 {
		return m.Stall
	}
	return model.DefaultStall
}

// HoldsWrites reports whether j currently blocks other writes.
func HoldsWrites(up *model.Upgrade, j *model.Job) bool {
	return j != nil && j.Migration != nil && j.Migration.Holds && j.Migration.Paused == "" && up.Paused == nil &&
		(j.State == model.JobWaiting || j.State == model.JobRunning)
}

// Stalled reports whether a job was paused because it made no progress.
func Stalled(j *model.Job) bool {
	return j != nil && j.Migration != nil && (j.Migration.Stalled || legacy.Stalled(j.Migration))
}

// stallKey returns the key of the wait for j's next checkpoint, or "" if j does not block writes.
func stallKey(up *model.Upgrade, j *model.Job) string {
	if !HoldsWrites(up, j) {
		return ""
	}
	at := sha256.Sum256([]byte(j.Checkpoint)) // hash the checkpoint, which may be long, to keep the key short
	return fmt.Sprintf("%s%s, %d done, at %x", StallWait, j.ID, j.Done, at[:4])
}

// Idled returns how long a write-blocking job has made no progress, summed over all leaders. c is
// this leader's clock.
func Idled(c *Clock, up *model.Upgrade, j *model.Job, now time.Time) time.Duration {
	key := stallKey(up, j)
	if key == "" {
		*c = Clock{}
		return 0
	}
	return c.Passed(up.Wait, key, now)
}

// IdledPart returns the idle time to record now, or nil. Once the job is paused or over, it resets
// the recorded time, so that a resumed job gets the full limit again.
func IdledPart(c *Clock, up *model.Upgrade, j *model.Job, now time.Time) *fsm.UpgradeElapsed {
	passed, key := Idled(c, up, j, now), stallKey(up, j)
	switch {
	case up.Turn != nil:
		return nil // during a turn, the recorded wait belongs to the turn
	case key == "" && strings.HasPrefix(up.Wait.For, StallWait):
		return &fsm.UpgradeElapsed{ID: up.ID, For: WaitKey(up, true)}
	case key == "" || !c.Due(passed, StallOf(up, j.Action)):
		return nil
	}
	c.Told = passed
	return &fsm.UpgradeElapsed{ID: up.ID, For: key, Passed: passed}
}

func stallTimedOut(v Situation) bool {
	return HoldsWrites(v.U, v.Job) && v.Idled >= StallOf(v.U, v.Job.Action)
}

func pauseStalled(v Situation) Action {
	why := "no progress for " + timetext.Span(StallOf(v.U, v.Job.Action))
	return Action{Op: fsm.OpJobPace, Body: fsm.JobPace{ID: v.Job.ID, Rate: v.Job.Migration.Rate, Paused: StalledBy + why,
		Stalled: true,
		Note:    "paused automatically: " + why + "; other writes are accepted again"}}
}
