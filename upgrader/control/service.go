package control

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/stage"
)

// Data tells whether the migrations of the user data are complete.
type Data interface {
	// Ready returns an error if the state of the data prevents completion.
	Ready(ctx context.Context, p ledger.Picture, up *model.Upgrade) error
}

// Service handles operators' requests. It is safe for concurrent use.
type Service struct {
	*node.Node
	Checker Obstacles
	Data    Data
	Uploads *stage.Receiver
	// Deleted waits until the unstaged package is deleted on this member.
	Deleted func(context.Context) error
	// Unwell probes the instances of a finished upgrade of services, and describes those that are
	// not known to be healthy, by member ID. It may be nil.
	Unwell func(context.Context, ledger.Picture, *model.Upgrade) map[string]string
	// Started asks the hosts of a halted outage, and returns why its service may have run since the backup, or "".
	Started func(context.Context, ledger.Picture, *model.Upgrade) string
}

// lookForTarget returns the records, and the run that the request means, or nil. It fails if a named run is not on
// record. Each command then carries that run's ID, so it also fails with a conflict if the run is replaced later.
func (s *Service) lookForTarget(ctx context.Context) (ledger.Picture, *model.Upgrade, error) {
	return s.lookFor(ctx, false)
}

// lookFor is lookForTarget. starts is set if the request is a start.
func (s *Service) lookFor(ctx context.Context, starts bool) (ledger.Picture, *model.Upgrade, error) {
	p, err := s.Look()
	if err != nil {
		return p, nil, err
	}
	if ctx, err = meant(ctx, p, starts); err != nil {
		return p, nil, err
	}
	p, up, err := p.Target(ctx)
	if err != nil {
		return p, nil, err
	}
	return p, up, checkConfirmed(ctx, p, p.OrRelease(up))
}

// current is like lookForTarget, but fails if there is no run.
func (s *Service) current(ctx context.Context) (ledger.Picture, *model.Upgrade, error) {
	p, up, err := s.lookForTarget(ctx)
	if err == nil && up == nil {
		err = report.RefuseAbsent(p)
	}
	return p, up, err
}

// explainConflict turns a conflict into a message for the user.
func explainConflict(err error, verb string) error {
	if errors.Is(err, fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "the run changed while it was being %s: see `theseus run list` and try again", verb)
	}
	return err
}
