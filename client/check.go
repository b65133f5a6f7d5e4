package client

import (
	"context"
	"net/http"
)

// Check runs the preflight checks for a start with these options, including a trial run of the staged version
// on every member. It waits for the trial runs and stores the [model.CheckReport] in into.
func (c *Client) Check(ctx context.Context, o RunOptions, into any) error {
	r, err := jsonRequest(http.MethodPost, "system/upgrade/check", o.body())
	if err != nil {
		return err
	}
	return c.call(ctx, r, into)
}
