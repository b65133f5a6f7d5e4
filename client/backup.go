package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/theseusd/theseus/model"
)

// Download streams the response for path (see [Path]) to w. It has no overall timeout, but fails if
// the body is truncated or stalls for a minute.
func (c *Client) Download(ctx context.Context, path string, w io.Writer) (size int64, err error) {
	err = c.tryMembers(true, func(member *Client) (err error) {
		size, err = member.download(ctx, path, nil, w)
		return err
	})
	return size, err
}

func (c *Client) download(ctx context.Context, path string, query url.Values, w io.Writer) (size int64, err error) {
	r := request{method: http.MethodGet, path: path, query: query, within: stallLimit}
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(r.within, func() { cancel(context.DeadlineExceeded) })
	defer stall.Stop()
	req, err := c.prepare(limited, r)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Accept", "*/*")
	res, err := c.http.Do(req)
	if err != nil {
		return 0, c.unreachable(ctx, r, true, err)
	}
	defer res.Body.Close()
	if res.StatusCode >= 300 {
		body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseSize))
		if err != nil {
			return 0, c.unreachable(ctx, r, true, err)
		}
		if res.StatusCode >= 400 {
			return 0, &Refusal{c.Endpoint(), refusal(res.StatusCode, body)}
		}
		return 0, &Refusal{c.Endpoint(), foreignResponseError(res.StatusCode, body)}
	}
	if size, err = io.Copy(stallWriter{w, stall}, res.Body); err != nil {
		if ctx.Err() == nil && limited.Err() != nil {
			err = fmt.Errorf("no data received for %s", r.within)
		}
		return size, fmt.Errorf("receive %s: %w", path, err)
	}
	return size, nil
}

// stallWriter resets the stall timer on every write.
type stallWriter struct {
	io.Writer
	stall *time.Timer
}

func (m stallWriter) Write(b []byte) (int, error) {
	m.stall.Reset(stallLimit)
	return m.Writer.Write(b)
}

// backupTimeout is the timeout of a backup. Members allow each other one second per MiB, and the
// largest restorable backup has 4096 MiB.
const backupTimeout = 2 * time.Hour

// Backup creates a backup on the member and stores its description, a [model.Backup], in the value that into
// points to. It returns once all records are written and a second member has a copy.
func (c *Client) Backup(ctx context.Context, reason string, into any) error {
	r, err := jsonRequest(http.MethodPost, "backups", map[string]string{"reason": reason})
	if err != nil {
		return err
	}
	r.within = backupTimeout
	return c.call(ctx, r, into)
}

// Restore loads a backup of size bytes into a new cluster. It ends all existing logins.
func (c *Client) Restore(ctx context.Context, body io.Reader, size int64) (r model.Restored, err error) {
	up := uploadRequest(body, size)
	up.path = "backups/restore"
	err = c.call(ctx, up, &r)
	return r, err
}

// DismissRestoreGaps ends the issues that name what has been missing since a restore.
func (c *Client) DismissRestoreGaps(ctx context.Context) error {
	_, err := c.Write(ctx, http.MethodDelete, "backups/restore/gaps", nil, nil)
	return err
}
