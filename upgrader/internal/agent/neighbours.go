package agent

import (
	"context"
	"fmt"

	"github.com/theseusd/theseus/internal/service/pass"
)

// A new version may pass its own probes and break another adopted service of its host, such as an
// application behind it. So a turn also watches the neighbours that were healthy before the stop.

// noteNeighbours saves them in the journal. It follows the drain, which may hide one from its probe.
func (t *turn) noteNeighbours(ctx context.Context) error {
	all, err := t.Host.Services(ctx)
	if err != nil || len(all) < 2 || t.Upgrade.Turn.Back || pass.AcceptsUnhealthy(t.Upgrade) {
		return err
	}
	t.journal.Neighbours = nil
	for _, s := range all {
		if s.Name == t.build.Name {
			continue
		}
		if r, err := t.probe(ctx, s.Name); err == nil && r.Healthy { // an error is that it was released
			t.journal.Neighbours = append(t.journal.Neighbours, s.Name)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return t.save()
}

// brokenNeighbour describes one of them that does not serve now, or returns "". A death does not
// count, because it may have lost its connection in the restart.
func (t *turn) brokenNeighbour(ctx context.Context) (why string, starting bool) {
	for _, name := range t.journal.Neighbours {
		if r, err := t.probe(ctx, name); err == nil && !r.Healthy && !r.Serves {
			return fmt.Sprintf("%s was healthy on this host before the restart of %s, and is not now: %s", name, t.build.Name, r.Reason), r.Starting
		}
	}
	return "", false
}
