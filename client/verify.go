package client

import (
	"context"
	"net/http"
)

// Verify checks every member's version and image, and writes and reads through each. It decodes the
// [model.VerifyReport] into into. An unresponsive member delays it by several seconds.
func (c *Client) Verify(ctx context.Context, into any) error {
	const path = "system/upgrade/verify"
	a, err := c.do(ctx, request{method: http.MethodPost, path: path})
	if err != nil {
		return err
	}
	return decode(path, a.body, into)
}
