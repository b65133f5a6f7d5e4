package client

import (
	"context"
	"net/http"
)

// Verify checks every member's version and image, and writes and reads through each. It decodes the
// [model.VerifyReport] into into. An unresponsive member delays it by several seconds.
func (c *Client) Verify(ctx context.Context, into any) error {
	return c.call(ctx, request{method: http.MethodPost, path: "system/upgrade/verify"}, into)
}
