package client

import (
	"context"
	"net/http"
)

// Cancel takes back a start that was scheduled; what is staged stays so. A second
// call is refused with 404.
func (c *Client) Cancel(ctx context.Context) error {
	_, err := c.act(ctx, request{method: http.MethodDelete, path: "system/upgrade/run", within: writeWithin}, nil)
	return err
}
