package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/theseusd/theseus/model"
)

// LogQuery selects lines of a member's log. The zero value selects all that the member keeps.
type LogQuery struct {
	Since time.Time
	After string // [model.MemberLog.Next] of an earlier response
	Level string // minimum level: debug, info, warn or error
	Limit int    // return only this many of the newest lines
}

// Log returns the recent log of a member, given by name or ID, including lines from before its last restart.
// The member that c is connected to fetches the log, which works without a leader.
func (c *Client) Log(ctx context.Context, member string, q LogQuery) (log model.MemberLog, err error) {
	query := url.Values{}
	if !q.Since.IsZero() {
		query.Set("since", q.Since.UTC().Format(time.RFC3339Nano))
	}
	if q.After != "" {
		query.Set("after", q.After)
	}
	if q.Level != "" {
		query.Set("level", q.Level)
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	_, err = c.Read(ctx, Path("system", "members", member, "log"), query, &log)
	return log, err
}

// SupportBundle returns a tar.gz with the cluster's state, and each member's settings and recent log. The
// server waits for the parts until timeout, which is rounded up to seconds. The archive's index.json, a
// [model.BundleIndex], lists the missing parts.
func (c *Client) SupportBundle(ctx context.Context, timeout time.Duration) ([]byte, error) {
	seconds := int((timeout + time.Second - 1) / time.Second)
	a, err := c.do(ctx, request{method: http.MethodGet, path: "system/support-bundle",
		query: url.Values{"timeout": {strconv.Itoa(seconds)}}, within: timeout + 2*time.Minute})
	if err != nil {
		return nil, err
	}
	return a.body, nil
}
