package client

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/model"
)

// Blackouts returns the blackouts in the order of their beginnings.
func (c *Client) Blackouts(ctx context.Context) (all []model.BlackoutStatus, err error) {
	_, err = c.Read(ctx, "blackouts", nil, &all)
	return all, err
}

// SetBlackout sets or replaces the blackout with that name.
func (c *Client) SetBlackout(ctx context.Context, b model.Blackout) (status model.BlackoutStatus, err error) {
	_, err = c.Write(ctx, http.MethodPut, Path("blackouts", b.Name), b, &status)
	return status, err
}

// RemoveBlackout fails with status 404 if there is no such blackout.
func (c *Client) RemoveBlackout(ctx context.Context, name string) error {
	_, err := c.Write(ctx, http.MethodDelete, Path("blackouts", name), nil, nil)
	return err
}
