package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/theseusd/theseus/model"
)

const withheldPath = "hosts/withheld"

// Withheld returns the versions that every patch leaves out.
func (c *Client) Withheld(ctx context.Context) (all []model.Withheld, err error) {
	_, err = c.Read(ctx, withheldPath, nil, &all)
	return all, err
}

// Withhold keeps a version out of every patch, also of those that have begun. It fails with status 404 if no host has the package.
func (c *Client) Withhold(ctx context.Context, q model.WithholdRequest) (r model.WithholdResult, err error) {
	_, err = c.Write(ctx, http.MethodPost, withheldPath, q, &r)
	return r, err
}

// Allow lets later patches install a withheld version, or all of a package if version is "". It fails with status 404 if
// there is no such entry.
func (c *Client) Allow(ctx context.Context, name, version string) error {
	query := url.Values{"package": {name}}
	if version != "" {
		query.Set("version", version)
	}
	_, err := c.do(ctx, request{method: http.MethodDelete, path: withheldPath, query: query, within: writeTimeout})
	return err
}

// AllowRun is like Allow for all versions that the failure or the undo of a run has withheld.
func (c *Client) AllowRun(ctx context.Context, id string) error {
	_, err := c.do(ctx, request{method: http.MethodDelete, path: withheldPath, query: url.Values{"run": {id}}, within: writeTimeout})
	return err
}
