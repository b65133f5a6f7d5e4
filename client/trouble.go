package client

import (
	"context"

	"github.com/theseusd/theseus/model"
)

// Troubles returns the open troubles, oldest first.
func (c *Client) Troubles(ctx context.Context) (all []model.Trouble, err error) {
	_, err = c.Read(ctx, "troubles", nil, &all)
	return all, err
}

// Patching says whether the hosts are patched, what comes next, and whether a person is needed. It asks no host.
func (c *Client) Patching(ctx context.Context) (p model.Patching, err error) {
	_, err = c.Read(ctx, "hosts/status", nil, &p)
	return p, err
}
