package service

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// A new version may pass its own probes and still break another adopted service on the same host (a
// neighbour), such as an application behind it. A turn therefore also watches the neighbours that were
// healthy before the service was stopped. One with an open upgrade of its own is left out, since its own release may be the cause.

// noteNeighbours saves the healthy neighbours in the journal. It runs after the drain, which may make a
// neighbour's probe fail.
func (t *turn) noteNeighbours(ctx context.Context) error {
	all, err := t.Host.Services(ctx)
	if err != nil || len(all) < 2 || t.Upgrade.Turn.Back || service.AcceptsUnhealthy(t.Upgrade) {
		return err
	}
	var names []string
	for _, s := range all {
		if s.Name != t.Build.Name {
			names = append(names, s.Name)
		}
	}
	t.Journal.Neighbours = nil
	for _, r := range t.probeNeighbours(ctx, names) {
		if r.Healthy {
			t.Journal.Neighbours = append(t.Journal.Neighbours, r.Service)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return t.Save()
}

// checkNeighbours returns a failure if a saved neighbour does not serve now. An earlier crash is
// ignored, because the restart of the upgraded service may have caused it.
func (t *turn) checkNeighbours(ctx context.Context) (starting bool, err error) {
	for _, r := range t.probeNeighbours(ctx, t.Journal.Neighbours) {
		if !r.Healthy && !r.Serves && !t.hasOwnUpgrade(t.latest(), r.Service) { // one may have begun during the probe
			return r.Starting, step.Failure(fmt.Sprintf("%s was healthy on this host before the restart of %s, and is not now: %s", r.Service,
				t.Build.Name, r.Reason))
		}
	}
	return false, nil
}

// neighboursAtOnce limits the probes that a turn runs together.
const neighboursAtOnce = 8

// probeNeighbours returns the readings of those services that have no upgrade of their own, and are still adopted.
func (t *turn) probeNeighbours(ctx context.Context, names []string) []agent.Reading {
	readings := make([]agent.Reading, len(names))
	var probes errgroup.Group
	probes.SetLimit(neighboursAtOnce)
	p := t.latest()
	for i, name := range names {
		if t.hasOwnUpgrade(p, name) {
			continue
		}
		probes.Go(func() error {
			readings[i], _ = t.Monitor.Observe(ctx, name) // it stays idle; after an error the reading is empty
			return nil
		})
	}
	probes.Wait()
	return slices.DeleteFunc(readings, func(r agent.Reading) bool { return r.Service == "" })
}

// hasOwnUpgrade reports whether another upgrade of a service has begun, and is not completed.
func (t *turn) hasOwnUpgrade(p ledger.Picture, service string) bool {
	up := p.OfService(service)
	return up != nil && up.ID != t.Upgrade.ID && p.Separate(up.Archive) && up.Runs > 0 && !up.Completed
}

// latest returns the present records, or else those of the turn's beginning.
func (t *turn) latest() ledger.Picture {
	if p, err := t.Look(); err == nil {
		return p
	}
	return t.Picture
}
