package migrate

import (
	"context"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// newPacedJob records a migration job, and returns its throttle as if it had resumed a second ago.
func newPacedJob(t *testing.T, ask fsm.JobMigrate) (c *testMember, id string, p *throttle) {
	t.Helper()
	c = newTestMember(t, model.Migration{Name: "m", Phase: model.Migrate, Images: map[string]string{}})
	ask.Upgrade, ask.Action = upgradeID, "m"
	c.done(fsm.OpJobMigrate, ask)
	job := c.look().JobOf(c.look().Default())
	p = newThrottle(c.store, *job)
	p.since = p.since.Add(-time.Second)
	return c, job.ID, p
}

func TestThrottle_Delay(t *testing.T) {
	for name, one := range map[string]struct {
		ask   fsm.JobMigrate
		moved int64
		least time.Duration
		most  time.Duration
	}{
		"no speed limit":                  {fsm.JobMigrate{}, 1000, -time.Hour, 0},
		"gentle":                          {fsm.JobMigrate{Gentle: true}, 1000, time.Nanosecond, time.Second},
		"rate limit":                      {fsm.JobMigrate{Rate: 10}, 100, time.Second, 9 * time.Second},
		"rate limit and gentle":           {fsm.JobMigrate{Rate: 10, Gentle: true}, 100, time.Second, 9 * time.Second},
		"below the rate limit":            {fsm.JobMigrate{Rate: 1000}, 1, -time.Hour, 0},
		"below the rate limit and gentle": {fsm.JobMigrate{Rate: 1000, Gentle: true}, 1, -time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, p := newPacedJob(t, one.ask)
			if delay, err := p.delay(time.Second, one.moved); err != nil || delay < one.least || delay > one.most {
				t.Errorf("after a second of work the delay is %s: %v", delay, err)
			}
		})
	}
}

func TestThrottle_PauseAndResume(t *testing.T) {
	c, id, p := newPacedJob(t, fsm.JobMigrate{})
	c.done(fsm.OpJobPace, fsm.JobPace{ID: id, Paused: "admin"})
	if delay, err := p.delay(time.Second, 1); err != nil || delay < time.Hour {
		t.Fatalf("paused, the delay is %s: %v", delay, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	went := make(chan error, 1)
	go func() { went <- p.wait(ctx, 1) }()
	c.done(fsm.OpJobPace, fsm.JobPace{ID: id})
	if err := <-went; err != nil {
		t.Error(err)
	}
}
