package client

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
)

// Progress decodes the upgrade's migration progress, a [model.MigrationReport], into into.
func (c *Client) Progress(ctx context.Context, into any) error {
	_, err := c.Read(ctx, "system/upgrade/progress", nil, into)
	return err
}

// Complete makes a finished upgrade permanent, without waiting for the members named in without. It
// waits for the final check of migrated data, and decodes the tracking profile into into.
func (c *Client) Complete(ctx context.Context, without []string, into any) error {
	const path = "system/upgrade/complete"
	raw, err := json.Marshal(map[string][]string{"without": without})
	if err != nil {
		return err
	}
	_, err = c.act(ctx, request{method: http.MethodPost, path: path, body: bytes.NewReader(raw), size: int64(len(raw)),
		header: http.Header{"Content-Type": {"application/json"}}}, into)
	return err
}
