package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// RestartService starts a rolling restart of an adopted service. Follow it like an upgrade.
func (c *Client) RestartService(ctx context.Context, name string, o RunOptions) (Upgrade, error) {
	r, err := jsonRequest(http.MethodPost, Path("services", name, "restart"), o.body())
	if err != nil {
		return Upgrade{}, err
	}
	return c.change(ctx, r)
}

// ReturnService returns a package of services to an earlier release. Follow it like an upgrade. name is NAME or NAME@VERSION.
// If o.Ignore has model.IgnoreData, the caller vouches that the data fits. The result is the zero Upgrade if the hosts run that
// version already.
func (c *Client) ReturnService(ctx context.Context, name, version string, o RunOptions) (Upgrade, error) {
	query := url.Values{"to": {version}}
	if slices.Contains(o.Ignore, model.IgnoreData) {
		query.Set("ignore", model.IgnoreData)
		o.Ignore = lists.Without(o.Ignore, func(finding string) bool { return finding == model.IgnoreData })
	}
	r, err := jsonRequest(http.MethodPost, "system/upgrade/rollback", o.body())
	if err != nil {
		return Upgrade{}, err
	}
	r.query, r.within = query, writeTimeout
	a, err := c.ForUpgrade(name).act(ctx, r, nil)
	if err != nil || a.status == http.StatusNoContent {
		return Upgrade{}, err
	}
	return upgradeOf(a.body, 0)
}

// PointOfNoReturn says when an upgrade of a service can no longer be rolled back.
type PointOfNoReturn struct {
	// When lists the events that end the possibility of a rollback.
	When   []string `json:"when"`
	Passed string   `json:"passed"` // RFC 3339; "" until it is passed
}

// Services returns the cluster's adopted services, sorted by name.
func (c *Client) Services(ctx context.Context) (all []model.Service, err error) {
	_, err = c.Read(ctx, "services", nil, &all)
	return all, err
}

// OfService reports whether the upgrade is for services rather than theseusd.
func (u Upgrade) OfService() bool { return u.Service != "" && u.Service != "theseus" }

// Versions returns From and To for display. For a patch, they include a prefix of the image.
func (u Upgrade) Versions() (from, to string) {
	return cmp.Or(u.FromLabel, u.From), cmp.Or(u.ToLabel, u.To)
}
