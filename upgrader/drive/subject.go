package drive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Subject is what an upgrade replaces on each host: theseusd itself, or services. The tables
// decide the same way for both. One goroutine calls it.
type Subject interface {
	// Survey asks every host whether its instance is healthy, and which one leads. The tables
	// pick the next host by the answers.
	Survey(ctx context.Context, p ledger.Picture) (Survey, error)
	// Prepared returns the attempt that this member is ready to claim a turn for, or 0.
	Prepared(up *model.Upgrade) int
	// Do carries out an effect on this member. It may be asked to do the same again.
	Do(ctx context.Context, p ledger.Picture, a rollout.Action) error
}

// Survey is what the hosts have answered.
type Survey struct {
	Healthy map[string]bool // by member id; a member that did not answer is missing
	// Of theseusd: the members that stand in the way, with what to do about them.
	Problems []string
	// Of a service: the members whose instances lead, and why instances are not healthy.
	Leaders []string
	Reasons map[string]string
}

// ErrPending is returned by a Subject whose work continues in the background. It wakes the loop
// when that has ended, and is asked again.
var ErrPending = errors.New("it continues in the background")

// effectsSubject is the Subject of a Config that has the deprecated fields instead.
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
	Limit time.Duration // for all of it
	// Do does it for the upgrade of the picture, with or to a member if the row says so.
	Do func(ctx context.Context, p ledger.Picture, member string) error
}

// subject returns what an upgrade replaces.
func (d *Driver) subject(up *model.Upgrade) Subject {
	switch {
	case up.OfServices():
		return d.Services
	case d.Daemon != nil:
		return d.Daemon
	}
	return effectsSubject{d}
}
