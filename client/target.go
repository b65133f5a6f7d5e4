package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"github.com/theseusd/theseus/model/target"
)

// ForUpgrade returns a client that acts on one upgrade only. name is that of its package, NAME@VERSION, or the digest
// of the package as sha256:<hex>, from Upgrade.Archive or BlobInfo.Path. While only other runs are on record,
// Start, Pause, Resume, Rollback, Complete, Cancel and Unstage change nothing and return a refusal
// with code 409, and a Follower returns ErrCleared.
//
// Without ForUpgrade, Start applies to the package that the client has just staged, if any. Every
// other call applies to the recorded upgrade at that moment. In a cluster with services, Rollback, Complete and Unstage
// are then refused if that upgrade may be another team's.
func (c *Client) ForUpgrade(name string) *Client {
	bound := *c
	bound.upgrade = name
	bound.implied = false
	return &bound
}

// Pinned returns a client that acts only on u, which c has read. Unlike ForUpgrade, it does not say that the caller means
// this upgrade: a request that needs a name through c needs one through the returned client too.
func (c *Client) Pinned(u Upgrade) *Client {
	if u.Archive == "" || u.Past {
		return c
	}
	bound := c.ForUpgrade(u.Archive)
	bound.implied = !c.chosen()
	return bound
}

// chosen reports whether the caller has said which upgrade it means.
func (c *Client) chosen() bool { return c.run != "" || c.upgrade != "" && !c.implied }

// packageName returns the NAME or NAME@VERSION that c is bound to, or "".
func (c *Client) packageName() string {
	if c.run != "" || target.IsDigest(c.upgrade) {
		return ""
	}
	return c.upgrade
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
		if !c.chosen() {
			r.header.Set(target.ImpliedHeader, "true")
		}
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
	return target.IsDigest(c.upgrade) && u.Archive != "" && u.Archive != c.upgrade
}
