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
