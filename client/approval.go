package client

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/model"
)

// ApprovalList returns the updates that an approval of a patch would cover.
func (c *Client) ApprovalList(ctx context.Context, run string) (list model.ApprovalList, err error) {
	_, err = c.Read(ctx, Path("runs", run, "approval"), nil, &list)
	return list, err
}

// ApproveUpdates approves the list with the request's digest. It fails with status 409 if the list has changed.
func (c *Client) ApproveUpdates(ctx context.Context, run string, q model.ApprovalRequest) (list model.ApprovalList, err error) {
	_, err = c.Write(ctx, http.MethodPost, Path("runs", run, "approval"), q, &list)
	return list, err
}
