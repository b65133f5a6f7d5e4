package client

import (
	"context"
	"net/url"

	"github.com/theseusd/theseus/model"
)

// HostUpdates returns each pending update with its state, or only those of a binary or source package if name is not "".
// It fails with status 404 if no host has that package.
func (c *Client) HostUpdates(ctx context.Context, name string) (all model.HostUpdates, err error) {
	query := url.Values{}
	if name != "" {
		query.Set("package", name)
	}
	_, err = c.Read(ctx, "hosts/updates", query, &all)
	return all, err
}
