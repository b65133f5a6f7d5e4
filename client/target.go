package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"github.com/theseusd/theseus/model"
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

// act sends a request that acts on an upgrade, and names the upgrade in a header. Members of
// older releases ignore the header, so the record is also read just before.
func (c *Client) act(ctx context.Context, r request, into any) (answer, error) {
	name, err := c.recheck(ctx)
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

// recheck returns the name of the upgrade to act on, or "" if there is none. With "", the request is still
// sent: the member reports that there is no upgrade, or drops the upload in progress.
func (c *Client) recheck(ctx context.Context) (name string, err error) {
	if c.run != "" { // a member of an older release refuses an ID
		return c.run, nil
	}
	u, err := c.status(ctx, url.Values{"consistent": {"true"}}, http.Header{"Cache-Control": {"no-cache"}})
	upload := beingStaged(u, err)
	switch {
	case err != nil && !missing(err):
		return "", err
	case c.upgrade == "" && upload != "":
		return "", nil
	case upload != "":
		return "", c.conflict(target.Mismatch(c.upgrade, "an upload", upload))
	case c.replaced(u):
		return "", c.conflict(target.Mismatch(c.upgrade, u.To, u.Archive))
	}
	return cmp.Or(c.upgrade, u.Archive), nil
}

// replaced reports whether c is bound to an upgrade other than u.
func (c *Client) replaced(u Upgrade) bool {
	return c.upgrade != "" && u.Archive != "" && u.Archive != c.upgrade
}

// conflict wraps err as the 409 that a member would return.
func (c *Client) conflict(err error) error {
	return &Refusal{c.Endpoint(), &model.Error{Model: "system", Key: "upgrade", Type: string(model.Conflict), Messages: []string{err.Error()}, Code: http.StatusConflict}}
}
