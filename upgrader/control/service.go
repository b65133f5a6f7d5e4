package control

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/internal/target"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/readiness"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/start"
	"github.com/theseusd/theseus/upgrader/upload"
)

// Cluster is what a Service asks of the member's place in the cluster.
type Cluster interface {
	ledger.Proposer
	Voters() []string
}

// Checker finds what stands in the way of a start.
type Checker interface {
	Obstacles(ctx context.Context, p ledger.Picture, o start.Request, e readiness.Extent) (model.Options, []model.Finding, error)
}

// Data is that of others, which a package migrates.
type Data interface {
	// Ready returns why an upgrade cannot be completed for its data.
	Ready(ctx context.Context, p ledger.Picture) error
}

// Uploads takes archives in.
type Uploads interface {
	Stage(ctx context.Context, in upload.Request) (model.BlobInfo, upload.Outcome, error)
}

// Config is what a Service is made of.
type Config struct {
	Self    model.Member
	Records ledger.Records
	Cluster Cluster
	Checker Checker
	Data    Data
	Uploads Uploads
	// Deleted returns when the archive of what was unstaged is deleted here.
	Deleted func(context.Context) error
}

// Service does what operators ask for. It may be called at any time.
type Service struct{ Config }

// New makes a Service.
func New(c Config) *Service { return &Service{c} }

func (s *Service) look() (ledger.Picture, error) { return ledger.Ledger{Records: s.Records}.Look() }

func (s *Service) propose(ctx context.Context, op fsm.Op, body any) error {
	return ledger.Ledger{Proposer: s.Cluster}.Propose(ctx, op, body)
}

// lookFor is look for an action: it refuses one that names another upgrade than the one on
// record. Each command carries the id from this picture, so a later change is a conflict too.
func (s *Service) lookFor(ctx context.Context) (ledger.Picture, error) {
	p, err := s.look()
	switch {
	case err != nil:
	case p.Staging != nil:
		err = target.Check(ctx, p.Staging.Archive)
	case p.Record() != nil:
		err = target.Check(ctx, p.Record().Archive)
	}
	return p, err
}

// current is lookFor that requires an upgrade.
func (s *Service) current(ctx context.Context) (ledger.Picture, error) {
	p, err := s.lookFor(ctx)
	if err == nil && p.Upgrade == nil {
		err = report.RefuseAbsent(p)
	}
	return p, err
}

// moved makes a sentence of a conflict.
func moved(err error, verb string) error {
	if errors.Is(err, fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "the upgrade changed while it was being %s: %s and try again", verb, report.StatusHint)
	}
	return err
}
