package rootcall

import (
	"context"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

func (c Client) KeepAs(ctx context.Context, run string, l host.Lineage) error {
	a, err := c.onHost(ctx, Request{Operation: OpKeepAs, Run: run, Lineage: l})
	if a.Error != "" && a.Level < withholdLevel { // it refuses the undo of a named patch
		return nil
	}
	return err
}

func (c Client) Links(ctx context.Context, run string, packages []string) (host.Links, error) {
	a, err := c.onHost(ctx, Request{Operation: OpLinks, Run: run, Packages: packages})
	if a.Error != "" && a.Level < withholdLevel {
		return host.Links{Unknown: "the root helper is older than theseusd"}, nil
	}
	return a.Links, err
}

func (c Client) FreezeRound(ctx context.Context, run string, keep []string, r host.Round) (host.Frozen, error) {
	a, err := c.onHost(ctx, Request{Operation: OpFreezeRound, Run: run, Keep: keep, Round: r, Limit: freezeLimit})
	if a.Error != "" && a.Level < withholdLevel && r.IsZero() {
		return c.Freeze(ctx, run+host.UndoSuffix, keep, model.HostRun{Patch: true, Undo: true})
	}
	return a.Frozen, err
}
