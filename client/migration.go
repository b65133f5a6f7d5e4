package client

import (
	"context"
	"net/http"
)

// Progress fetches the upgrade's migration progress, a [model.MigrationReport], and stores it in into.
func (c *Client) Progress(ctx context.Context, into any) error {
	_, err := c.Read(ctx, "system/upgrade/progress", nil, into)
	return err
}

// Complete makes a finished upgrade permanent. It does not wait for the members listed in without. It waits
// for the final check of migrated data, and stores the tracking profile in into.
func (c *Client) Complete(ctx context.Context, without []string, into any) error {
	r, err := jsonRequest(http.MethodPost, "system/upgrade/complete", map[string][]string{"without": without})
	if err != nil {
		return err
	}
	_, err = c.act(ctx, r, into)
	return err
}
