package client

import (
	"context"
	"net/http"
)

// Cancel cancels a scheduled start and leaves the package staged. It fails with 404 if no start is
// scheduled.
func (c *Client) Cancel(ctx context.Context) error {
	_, err := c.act(ctx, request{method: http.MethodDelete, path: "system/upgrade/run", within: writeTimeout}, nil)
	return err
}
