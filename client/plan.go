package client

import (
	"context"
	"net/url"
	"strings"
)

// Plan fetches the [model.Plan] for reaching the version named by to, and stores it in into. If to is empty,
// the target is the staged version. known lists the releases that are available as intermediate steps, in the
// format of [model.Release.String].
func (c *Client) Plan(ctx context.Context, to string, known []string, into any) error {
	query := url.Values{}
	if to != "" {
		query.Set("to", to)
	}
	if len(known) > 0 {
		query.Set("known", strings.Join(known, ","))
	}
	_, err := c.Read(ctx, "system/upgrade/plan", query, into)
	return err
}
