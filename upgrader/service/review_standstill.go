package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// When the database of a service is away, all instances fail their probes at once, whichever version they run. That says
// nothing about the release, so the soak's clock stands until they are back. A release that breaks all instances looks
// the same. So the sum of such times is limited, and then the failure counts.

// failsProbes reports whether an instance is unhealthy, and has neither died nor been stopped.
func failsProbes(answer agent.ProbeAnswer) bool {
	return !answer.Healthy && !answer.Crashed && !answer.Down && !answer.StoppedByHand
}

// failTogether reports whether several of these instances have answered, and all of those fail their probes. One that has
// recovered during its probe counts too, since the others' answers may be older than the recovery.
func failTogether(cluster map[string]model.Instance, now agent.ProbeAnswers) bool {
	failing := 0
	for id := range cluster {
		answer, answered := now.ByMember[id]
		switch {
		case !answered:
		case failsProbes(answer), answer.Healthy && answer.Faltered:
			failing++
		default:
			return false
		}
	}
	return failing > 1
}

// standstill is the time from a failure of all instances until the last of them has recovered.
type standstill struct {
	*Agent
	up *model.Upgrade

	counted time.Time       // up to when sum is counted; zero outside a standstill
	sum     time.Duration   // of all standstills of the run
	limit   time.Duration   // for sum
	resumes bool            // the record shows a standstill that an earlier leader has not seen to its end
	failing map[string]bool // the keys of the rows whose instances have failed together
}

func newStandstill(a *Agent, up *model.Upgrade) *standstill {
	return &standstill{Agent: a, up: up, sum: up.Stood, resumes: up.Standing, failing: map[string]bool{}}
}

// update takes the result of a round of probes.
func (s *standstill) update(ctx context.Context, p ledger.Picture, suspects []suspect) error {
	for _, d := range suspects {
		stillFails := s.resumes && d.failing
		if !d.together && !stillFails {
			continue
		}
		s.failing[d.row.Key()] = true
		if !s.counted.IsZero() {
			continue
		}
		if err := s.begin(ctx, d); err != nil {
			return err
		}
	}
	s.resumes = false
	if s.counted.IsZero() {
		return nil
	}
	standing := slices.ContainsFunc(suspects, s.covers)
	if err := s.count(ctx, standing); err != nil || standing {
		return err
	}
	s.counted = time.Time{}
	clear(s.failing)
	if len(suspects) > 0 {
		return nil
	}
	return s.note(ctx, "every instance is healthy again")
}

// count adds the time since the last round, and records the sum. That keeps the soak's clock from running.
func (s *standstill) count(ctx context.Context, standing bool) error {
	if s.sum >= s.limit {
		return nil
	}
	now := time.Now()
	s.sum += now.Sub(s.counted)
	s.counted = now
	c := fsm.UpgradeSoak{ID: s.up.ID, Run: s.up.Runs, Stood: s.sum, Standing: standing}
	return ledger.IgnoreConflict(s.Propose(ctx, fsm.OpUpgradeSoak, c))
}

func (s *standstill) begin(ctx context.Context, d suspect) error {
	s.counted = time.Now().Add(-s.Poll) // the failure began at least one poll before it was seen
	s.limit = cmp.Or(agent.HealthWaitOf(s.up.Options), s.up.Archive.Build(d.row.Service).Timeout)
	left := (s.limit - s.sum).Round(time.Second)
	if left <= 0 || s.resumes {
		return nil
	}
	return s.note(ctx, fmt.Sprintf("all instances of %s fail their probes, and none has died: the upgrade waits up to %s for them (%s: %s)",
		d.row.Service, timetext.Span(left), d.host, d.why))
}

func (s *standstill) note(ctx context.Context, text string) error {
	return ledger.IgnoreConflict(s.Propose(ctx, fsm.OpUpgradeNote, fsm.UpgradeRef{ID: s.up.ID, Note: text}))
}

// covers reports whether an instance has failed together with the others, and has not died since.
func (s *standstill) covers(d suspect) bool { return d.failing && s.failing[d.row.Key()] }

// excuses reports whether an instance may still recover.
func (s *standstill) excuses(d suspect) bool { return s.covers(d) && s.sum < s.limit }

// explain returns why an instance fails the run.
func (s *standstill) explain(d suspect) string {
	if !s.covers(d) {
		return d.why
	}
	return fmt.Sprintf("it has failed with all other instances, for %s in all: %s", timetext.Span(s.limit), d.why)
}
