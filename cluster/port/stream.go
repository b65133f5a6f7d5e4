package port

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/theseusd/theseus/internal/trace"
)

// Stream handles a fetch with a body of known length. The caller closes the body.
type Stream func(ctx context.Context, request json.RawMessage) (body io.ReadCloser, size int64, err error)

// HandleStream registers the handler for a Fetch path. Register it during startup, before other members learn
// of this one.
func (c *Calls) HandleStream(path string, answer Stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[path] = answer
}

// Fetch requests a byte stream that is too large for a Call. The body yields size bytes or an error, and the
// caller closes it. The request must be idempotent.
func (c *Calls) Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error) {
	raw, err := json.Marshal(in)
	if err != nil {
		return nil, 0, fmt.Errorf("fetch %s: %w", path, err)
	}
	answer, err := c.send(ctx, member, path, repeatable(), raw)
	if err != nil {
		return nil, 0, err
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, answer.ContentLength, nil
	}
	defer answer.Body.Close()
	failed, err := io.ReadAll(io.LimitReader(answer.Body, Limit))
	if err != nil {
		return nil, 0, &UnreachableError{Member: member, Cause: err}
	}
	return nil, 0, readFailure(path, failed)
}

// send posts a request to a member. The caller closes the response body.
func (c *Calls) send(ctx context.Context, member, path string, header http.Header, body []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+member+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", path, err)
	}
	r.Header = header
	if at, some := trace.Of(ctx); some {
		r.Header.Set(trace.Header, at.String())
	}
	answer, err := c.client.Do(r)
	if err != nil {
		return nil, &UnreachableError{Member: member, Cause: withoutURL(err)}
	}
	return answer, nil
}

// streamTo serves a fetch. An error after the first byte cannot be reported, so the connection is aborted and
// the client sees a short body.
func (c *Calls) streamTo(w http.ResponseWriter, r *http.Request, answer Stream, request []byte) error {
	body, size, err := answer(r.Context(), request)
	if err != nil {
		return err
	}
	defer body.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	w.WriteHeader(http.StatusOK)
	if _, err := io.CopyN(w, body, size); err != nil {
		c.log.Warn("could not stream a response to a member", "path", r.URL.Path, "error", err)
		panic(http.ErrAbortHandler)
	}
	return nil
}
