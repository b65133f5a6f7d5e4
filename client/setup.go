package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/theseusd/theseus/model"
)

// ExportSetup returns the settings of the estate file, without secrets. It is a consistent read.
func (c *Client) ExportSetup(ctx context.Context) (s model.Setup, err error) {
	_, err = c.Read(ctx, "estate", url.Values{"consistent": {"true"}}, &s)
	return s, err
}

// ApplyOptions are the options of ApplySetup.
type ApplyOptions struct {
	DryRun bool // only check, and return the difference
	Prune  bool // remove the entries that are not listed
}

// ApplySetup checks all of s, and then writes the entries that differ. It is safe to repeat.
func (c *Client) ApplySetup(ctx context.Context, s model.Setup, o ApplyOptions) (result model.SetupResult, err error) {
	r, err := jsonRequest(http.MethodPut, "estate", s)
	if err != nil {
		return result, err
	}
	r.query = url.Values{"dry-run": {strconv.FormatBool(o.DryRun)}, "prune": {strconv.FormatBool(o.Prune)}}
	r.within = hostChecksTimeout // the hosts are asked about each newly withheld package
	err = c.call(ctx, r, &result)
	return result, err
}
