package client

import (
	"context"
	"net/http"
)

// Check runs the preflight checks for a start with these options, including a trial run of the staged version
// on every member. It waits for the trial runs and stores the [model.CheckReport] in into.
func (c *Client) Check(ctx context.Context, o RunOptions, into any) error {
	const path = "system/upgrade/check"
	r, err := jsonRequest(http.MethodPost, path, o.body())
	if err != nil {
		return err
	}
	a, err := c.do(ctx, r)
	if err != nil {
		return err
	}
	return decode(path, a.body, into)
}
