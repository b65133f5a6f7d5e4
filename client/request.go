package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/model/target"
)

const (
	readTimeout     = 15 * time.Second // the server may hold a consistent read for 10 s
	servicesTimeout = time.Minute      // the server also waits for the client checks of its slowest host, for up to 45 s
	writeTimeout    = 30 * time.Second // the server may make a write wait twice, for up to 10 s each time
	firstPause      = 50 * time.Millisecond
	longPause       = time.Second
	maxResponseSize = 64 << 20 // bytes
)

// request is one API call. within is its timeout; 0 means none.
type request struct {
	method, path string
	query        url.Values
	header       http.Header
	body         io.Reader
	size         int64 // length of body; -1 if unknown
	within       time.Duration
}

// answer is a fully read response.
type answer struct {
	status int
	index  uint64 // X-Theseus-Index; 0 if absent
	ahead  time.Duration
	body   []byte
}

// Path joins segments into a path relative to /api/v3. It escapes each segment, including its
// slashes.
func Path(segments ...string) string {
	escaped := make([]string, len(segments))
	for i, s := range segments {
		escaped[i] = url.PathEscape(s)
	}
	return strings.Join(escaped, "/")
}

// ParamPath returns the path of a profile's param. Slashes in the key stay unescaped, as Digital
// Rebar's clients send them.
func ParamPath(profile, key string) string {
	return Path(append([]string{"profiles", profile, "params"}, strings.Split(key, "/")...)...)
}

// Read gets path (see [Path]), decodes the response into into, and returns the log index that the
// member had applied. It retries for up to [Config.Patience]. Untyped numbers are decoded as
// json.Number.
func (c *Client) Read(ctx context.Context, path string, query url.Values, into any) (index uint64, err error) {
	a, err := c.read(ctx, path, query)
	if err != nil {
		return a.index, err
	}
	return a.index, decode(path, a.body, into)
}

func (c *Client) read(ctx context.Context, path string, query url.Values) (answer, error) {
	return c.get(ctx, request{path: path, query: query})
}

// get sends r as a GET, and retries while no member answers.
func (c *Client) get(ctx context.Context, r request) (a answer, err error) {
	r.method, r.within = http.MethodGet, readTimeout
	if collection, _, _ := strings.Cut(r.path, "/"); collection == "services" {
		r.within = servicesTimeout
	}
	until := time.Now().Add(c.retryFor)
	for pause := firstPause; ; pause = min(2*pause, longPause) {
		a, err = c.do(ctx, r)
		if !retryable(err) || time.Until(until) < pause || !sleep.For(ctx, pause) {
			return a, err
		}
	}
}

// retryable reports whether err is a missing response that a retry may fix.
func retryable(err error) bool {
	u, silent := err.(*Unreachable)
	return silent && !untrusted(u.Err)
}

// Write sends body as JSON, without retrying, and decodes the response into into. Either may be
// nil. It returns the HTTP status.
func (c *Client) Write(ctx context.Context, method, path string, body, into any) (status int, err error) {
	r, err := jsonRequest(method, path, body)
	if err != nil {
		return 0, err
	}
	r.within = writeTimeout
	a, err := c.do(ctx, r)
	if err != nil || into == nil {
		return a.status, err
	}
	return a.status, decode(path, a.body, into)
}

// jsonRequest returns a request with a JSON body, or without a body if body is nil.
func jsonRequest(method, path string, body any) (request, error) {
	r := request{method: method, path: path}
	if body == nil {
		return r, nil
	}
	raw, err := json.Marshal(body)
	if err != nil {
		return r, fmt.Errorf("write the body of %s %s: %w", method, path, err)
	}
	r.body, r.size = bytes.NewReader(raw), int64(len(raw))
	r.header = http.Header{"Content-Type": {"application/json"}}
	return r, nil
}

func decode(path string, body []byte, into any) error {
	if raw, ok := into.(*json.RawMessage); ok && json.Valid(body) {
		*raw = body
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("read the response to %s: %w", path, err)
	}
	return nil
}

// do sends r to the first member that answers, and reads the whole response.
func (c *Client) do(ctx context.Context, r request) (a answer, err error) {
	header := http.Header{}
	if c.confirmed != "" && r.method != http.MethodGet {
		header.Set(confirm.Header, c.confirmed)
	}
	if name := c.packageName(); name != "" {
		header.Set(target.Header, name)
	}
	maps.Copy(header, r.header)
	r.header = header
	err = c.tryMembers(r.method == http.MethodGet, func(member *Client) (err error) {
		a, err = member.once(ctx, r)
		return err
	})
	if err == nil && r.method != http.MethodGet {
		c.passWarnings(a.body)
	}
	return a, err
}

// call is like do, and decodes the response.
func (c *Client) call(ctx context.Context, r request, into any) error {
	a, err := c.do(ctx, r)
	if err != nil {
		return err
	}
	return decode(r.path, a.body, into)
}

// fastRefusalLimit decides whether a read that gets a 503 tries the next member. A 503 within this time
// indicates a local problem, such as a stopped store. A slower one means that the member waited for a leader,
// as the others would too.
const fastRefusalLimit = time.Second

// tryMembers calls ask for each member until one answers. A write that may have arrived is not sent to
// another member.
func (c *Client) tryMembers(reads bool, ask func(member *Client) error) (err error) {
	all := append([]*Client{c}, c.others...)
	from := int(c.from.Load())
	var refused error
	for i := range all {
		at, began := (from+i)%len(all), time.Now()
		err = ask(all[at])
		var gone *Unreachable
		if !errors.As(err, &gone) {
			if reads && isUnavailable(err) && time.Since(began) < fastRefusalLimit {
				refused = err
				continue
			}
			c.from.Store(int32(at)) // start here next time: trying a hung member costs seconds
			return err
		}
		if gone.Sent || untrusted(gone.Err) {
			return err
		}
	}
	if refused != nil {
		return refused // more informative than a connection error
	}
	return err
}

func isUnavailable(err error) bool {
	var failure *model.Error
	return errors.As(err, &failure) && failure.Code == http.StatusServiceUnavailable
}

func (c *Client) once(ctx context.Context, r request) (answer, error) {
	limited := ctx
	if r.within > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, r.within)
		defer cancel()
	}
	var connected atomic.Bool // set after the handshake; no byte of r is sent earlier
	req, err := c.prepare(httptrace.WithClientTrace(limited, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) }, // called again if a reused connection was closed before sending
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), r)
	if err != nil {
		return answer{}, err
	}
	res, err := c.http.Do(req)
	if err != nil {
		return answer{}, c.unreachable(ctx, r, connected.Load(), err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseSize))
	if err != nil {
		return answer{}, c.unreachable(ctx, r, true, err)
	}
	index, _ := strconv.ParseUint(res.Header.Get("X-Theseus-Index"), 10, 64)
	a := answer{status: res.StatusCode, index: index, ahead: clockOffset(res.Header), body: body}
	switch {
	case a.status >= 400:
		return a, &Refusal{c.Endpoint(), refusal(a.status, body)}
	case a.status >= 300:
		return a, &Refusal{c.Endpoint(), foreignResponseError(a.status, body)}
	}
	return a, nil
}

// clockOffset returns how far the server's clock is ahead of the local one. It returns 0 if the Date
// header is missing or the offset is within its one-second precision.
func clockOffset(h http.Header) time.Duration {
	at, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		return 0
	}
	if ahead := time.Until(at); ahead < -2*time.Second || ahead > time.Second {
		return ahead
	}
	return 0
}

func (c *Client) prepare(ctx context.Context, r request) (*http.Request, error) {
	if whole, is := r.body.(*bytes.Reader); is { // rewind the body, which an attempt on another member may have read
		if _, err := whole.Seek(0, io.SeekStart); err != nil {
			return nil, err
		}
	}
	u := c.Endpoint() + "/api/v3/" + r.path
	if len(r.query) > 0 {
		u += "?" + r.query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, r.method, u, r.body)
	if err != nil {
		return nil, fmt.Errorf("make the request %s %s: %w", r.method, r.path, err)
	}
	maps.Copy(req.Header, r.header)
	if r.body != nil {
		req.ContentLength = r.size
	}
	req.Header.Set("Accept", "application/json")
	c.authorize(req)
	return req, nil
}
