package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"github.com/theseusd/theseus/model/target"
)

// ForUpgrade returns a client that acts on one upgrade only. archive is the digest of its package
// as sha256:<hex>, from Upgrade.Archive or BlobInfo.Path. While only other runs are on record,
// Start, Pause, Resume, Rollback, Complete, Cancel and Unstage change nothing and return a refusal
// with code 409, and a Follower returns ErrCleared.
//
// Without ForUpgrade, Start applies to the package that the client has just staged, if any. Every
// other call applies to the recorded upgrade at that moment.
func (c *Client) ForUpgrade(archive string) *Client {
	bound := *c
	bound.upgrade = archive
	return &bound
}

// act sends a request that acts on an upgrade, and names the upgrade in a header.
func (c *Client) act(ctx context.Context, r request, into any) (answer, error) {
	name, err := c.target(ctx)
	if err != nil {
		return answer{}, err
	}
	if name != "" {
		if r.header == nil {
			r.header = http.Header{}
		}
		r.header.Set(target.Header, name)
	}
	a, err := c.do(ctx, r)
	if err != nil || into == nil {
		return a, err
	}
	return a, decode(r.path, a.body, into)
}

// target returns the name of the upgrade to act on, or "" if there is none. With "", the request is still
// sent: the member reports that there is no upgrade, or drops the upload in progress.
func (c *Client) target(ctx context.Context) (name string, err error) {
	if bound := cmp.Or(c.run, c.upgrade); bound != "" {
		return bound, nil
	}
	u, err := c.status(ctx, url.Values{"consistent": {"true"}}, http.Header{"Cache-Control": {"no-cache"}})
	switch {
	case err != nil && !missing(err):
		return "", err
	case beingStaged(u, err) != "":
		return "", nil
	}
	return u.Archive, nil
}

// replaced reports whether c is bound to an upgrade other than u.
func (c *Client) replaced(u Upgrade) bool {
	return c.upgrade != "" && u.Archive != "" && u.Archive != c.upgrade
}
