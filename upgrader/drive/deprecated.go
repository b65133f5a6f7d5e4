package drive

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// effectsSubject adapts Config's deprecated fields to Subject.
type effectsSubject struct{ *Driver }

func (s effectsSubject) Survey(ctx context.Context, p ledger.Picture) (Survey, error) {
	return SurveyMembers(ctx, s.Cluster, s.Self.ID, p), nil
}

func (s effectsSubject) Prepared(up *model.Upgrade) int { return s.Armed(up.ID) }

func (s effectsSubject) Do(ctx context.Context, p ledger.Picture, a rollout.Action) error {
	effect, known := s.Effects()[a.Do]
	if !known {
		return fmt.Errorf("do %q: %w", a.Do, ErrNoEffect)
	}
	s.Busy(effect.Limit)
	return effect.Do(ctx, p, a.To)
}

// Effect is one effect of Config.Effects.
//
// Deprecated: implement Subject.
type Effect struct {
	Limit time.Duration // timeout
	// Do performs the effect for p's upgrade. member is the action's target, if any.
	Do func(ctx context.Context, p ledger.Picture, member string) error
}
