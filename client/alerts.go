package client

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/model"
)

// AlertSources returns the sources of alerts with their last answers, sorted by name.
func (c *Client) AlertSources(ctx context.Context) (all []model.AlertSourceStatus, err error) {
	_, err = c.Read(ctx, "alerts", nil, &all)
	return all, err
}

// SetAlertSource sets or replaces the source with that name. A query or a login that Prometheus rejects is refused. A server
// that does not answer is not: the status then has an Error.
func (c *Client) SetAlertSource(ctx context.Context, q model.AlertSourceRequest) (status model.AlertSourceStatus, err error) {
	_, err = c.Write(ctx, http.MethodPut, Path("alerts", q.Name), q, &status)
	return status, err
}

// TestAlertSource has each member that could become leader ask a source now.
func (c *Client) TestAlertSource(ctx context.Context, name string) (all []model.AlertTest, err error) {
	_, err = c.Write(ctx, http.MethodPost, Path("alerts", name, "test"), nil, &all)
	return all, err
}

// RemoveAlertSource fails with status 404 if there is no such source.
func (c *Client) RemoveAlertSource(ctx context.Context, name string) error {
	_, err := c.Write(ctx, http.MethodDelete, Path("alerts", name), nil, nil)
	return err
}
