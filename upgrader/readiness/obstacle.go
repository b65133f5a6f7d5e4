package readiness

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/start"
)

// What stands in the way of an upgrade is gathered here and nowhere else: what the records say
// (start.Against), what each machine finds (Config.Machine), and what this package finds of all
// members together. A start is refused by it, at once or when it was scheduled for; a check
// reports all of it; a plan and a stage ask for the part that they can know. So a check that is
// ok means a start that is accepted, and both speak in the same words.

// Extent is how much is looked at.
type Extent int

const (
	Records    Extent = iota // no member is asked
	Quickly                  // members are, unless something refuses before
	Everything               // whatever refuses
)

// Obstacles finds what stands in the way of starting what is staged as o asks, and
// returns the options as they would be on record. It changes nothing.
func (c *Checker) Obstacles(ctx context.Context, p ledger.Picture, o start.Request, e Extent) (model.Options, []model.Finding, error) {
	options, found := start.Against(p, c.Cluster.Voters(), o)
	if e != Records && c.Restarting != nil && !start.InProgress(p) {
		restart, err := c.Restarting()
		if err != nil {
			return options, nil, err
		}
		found = append(found, restart...)
	}
	if e == Records || start.InProgress(p) || e == Quickly && preflight.Refuse(found) != nil {
		return options, found, nil
	}
	p = start.Inspectable(p)
	more, err := c.Members(ctx, p, options)
	if err != nil {
		return options, nil, err
	}
	found = append(found, more...)
	switch {
	case e == Everything:
		found = append(found, c.Migrations(ctx, p, options)...)
		if p.Upgrade != nil {
			found = append(found, start.Undoable(p.Upgrade)...)
			found = append(found, start.Binding(p)...)
		}
	case preflight.Refuse(found) == nil: // nothing else may be in the way of the migrations
		found = append(found, c.tryMigrations(ctx, p, options, runnableLimit).found...)
	}
	return options, found, nil
}
