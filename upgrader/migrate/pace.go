package migrate

import (
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
)

// throttle delays a migration at its checkpoints, according to its job record.
type throttle struct {
	records node.Records
	job     string
	since   time.Time // when the migration last resumed
	done    int64     // its progress at that time
}

func newThrottle(records node.Records, j model.Job) *throttle {
	return &throttle{records: records, job: j.ID, since: time.Now(), done: j.Done}
}

// wait blocks until the migration may continue. Changes to the job take effect during the wait.
func (p *throttle) wait(ctx context.Context, done int64) error {
	worked, moved := time.Since(p.since), done-p.done
	for {
		changed := p.records.Changed()
		delay, err := p.delay(worked, moved)
		if err != nil {
			return err
		}
		if delay <= 0 {
			p.since, p.done = time.Now(), done
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-changed:
		case <-time.After(delay):
		}
	}
}

// delay returns the remaining wait after a batch of work.
func (p *throttle) delay(worked time.Duration, moved int64) (time.Duration, error) {
	var j model.Job
	var paused bool
	err := p.records.View(func(v *fsm.View) (err error) {
		if j, err = v.Job(p.job); err == nil {
			paused, err = v.Resting(j)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	m := j.Migration
	due := worked
	switch {
	case paused:
		return time.Hour, nil // or until the record changes
	case m.Rate > 0:
		due = time.Duration(float64(moved) / float64(m.Rate) * float64(time.Second))
	case m.Gentle:
		due = 2 * worked
	}
	return due - time.Since(p.since), nil
}
