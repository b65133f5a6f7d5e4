package rootcall

import (
	"context"

	"github.com/theseusd/theseus/host"
)

func (c Client) KeepAs(ctx context.Context, run string, l host.Lineage) error {
	_, err := c.onHost(ctx, Request{Operation: OpKeepAs, Run: run, Lineage: l})
	return err
}

func (c Client) Links(ctx context.Context, run string, packages []string) (host.Links, error) {
	a, err := c.onHost(ctx, Request{Operation: OpLinks, Run: run, Packages: packages})
	return a.Links, err
}

func (c Client) FreezeRound(ctx context.Context, run string, keep []string, r host.Round) (host.Frozen, error) {
	a, err := c.onHost(ctx, Request{Operation: OpFreezeRound, Run: run, Keep: keep, Round: r, Limit: freezeLimit})
	return a.Frozen, err
}
