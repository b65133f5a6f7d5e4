package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/model"
)

const (
	readWithin  = 15 * time.Second // a consistent read may be held for 10
	writeWithin = 30 * time.Second // a write may be held for 10, twice over
	firstPause  = 50 * time.Millisecond
	longPause   = time.Second
	answerLimit = 64 << 20 // bytes
)

// request is one call of the API. A within of 0 sets no limit.
type request struct {
	method, path string
	query        url.Values
	header       http.Header
	body         io.Reader
	size         int64 // of body; -1: not known
	within       time.Duration
}

// answer is a whole answer below 400.
type answer struct {
	status int
	index  uint64 // X-Theseus-Index; 0 when it is not there
	ahead  time.Duration
	body   []byte
}

// Path joins segments to a path below /api/v3; each is escaped, slashes too.
func Path(segments ...string) string {
	escaped := make([]string, len(segments))
	for i, s := range segments {
		escaped[i] = url.PathEscape(s)
	}
	return strings.Join(escaped, "/")
}

// ParamPath is the path of one param. The slashes of its key stay as they are,
// as Digital Rebar's clients send them.
func ParamPath(profile, key string) string {
	return Path(append([]string{"profiles", profile, "params"}, strings.Split(key, "/")...)...)
}

// Read gets path (see Path) into into, and answers the index of the store that
// it was read at. It may be called again at will, and does so itself while
// nothing answers. Numbers without a type of their own arrive as json.Number.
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

// get sends r as a GET, and repeats it while nothing answers.
func (c *Client) get(ctx context.Context, r request) (a answer, err error) {
	r.method, r.within = http.MethodGet, readWithin
	until := time.Now().Add(c.patience)
	for pause := firstPause; ; pause = min(2*pause, longPause) {
		a, err = c.do(ctx, r)
		if !again(err) || time.Until(until) < pause || !rest(ctx, pause) {
			return a, err
		}
	}
}

// again says that nothing answered and that this may change by itself.
func again(err error) bool {
	u, silent := err.(*Unreachable)
	return silent && !untrusted(u.Err)
}

func rest(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

// Write sends body (nil for none) as JSON, once, and reads the answer into into
// (nil to drop it). It answers the status, which is below 400.
func (c *Client) Write(ctx context.Context, method, path string, body, into any) (status int, err error) {
	r, err := carrying(method, path, body)
	if err != nil {
		return 0, err
	}
	r.within = writeWithin
	a, err := c.do(ctx, r)
	if err != nil || into == nil {
		return a.status, err
	}
	return a.status, decode(path, a.body, into)
}

// carrying is a request with body (nil for none) as JSON.
func carrying(method, path string, body any) (request, error) {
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
		return fmt.Errorf("read the answer of %s: %w", path, err)
	}
	return nil
}

// do sends r once and reads the whole answer, from the first of the members that answers.
func (c *Client) do(ctx context.Context, r request) (a answer, err error) {
	err = c.first(r.method == http.MethodGet, func(member *Client) (err error) {
		a, err = member.once(ctx, r)
		return err
	})
	return a, err
}

// quickly is how fast a member refuses a read that another one may answer: its store has stopped, for
// example. One that has waited for a leader takes longer, and so would the others.
const quickly = time.Second

// first has ask try the members until one answers. A write that may have arrived goes to no other one.
func (c *Client) first(reads bool, ask func(member *Client) error) (err error) {
	all := append([]*Client{c}, c.others...)
	from := int(c.from.Load())
	var refused error
	for i := range all {
		at, began := (from+i)%len(all), time.Now()
		err = ask(all[at])
		var gone *Unreachable
		if !errors.As(err, &gone) {
			if reads && isUnavailable(err) && time.Since(began) < quickly {
				refused = err
				continue
			}
			c.from.Store(int32(at)) // each try of one that hangs takes seconds
			return err
		}
		if gone.Sent || untrusted(gone.Err) {
			return err
		}
	}
	if refused != nil {
		return refused // somebody is there, and says why
	}
	return err
}

func isUnavailable(err error) bool {
	var said *model.Error
	return errors.As(err, &said) && said.Code == http.StatusServiceUnavailable
}

func (c *Client) once(ctx context.Context, r request) (answer, error) {
	limited := ctx
	if r.within > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, r.within)
		defer cancel()
	}
	var connected atomic.Bool // and shaken hands: no byte of r goes out before
	req, err := c.prepare(httptrace.WithClientTrace(limited, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) }, // again, if the one before was closed and nothing was sent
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
	body, err := io.ReadAll(io.LimitReader(res.Body, answerLimit))
	if err != nil {
		return answer{}, c.unreachable(ctx, r, true, err)
	}
	index, _ := strconv.ParseUint(res.Header.Get("X-Theseus-Index"), 10, 64)
	a := answer{status: res.StatusCode, index: index, ahead: ahead(res.Header), body: body}
	switch {
	case a.status >= 400:
		return a, &Refusal{c.Endpoint(), refusal(a.status, body)}
	case a.status >= 300:
		return a, &Refusal{c.Endpoint(), strange(a.status, body)}
	}
	return a, nil
}

// ahead is by how much the clock of who answers is ahead of this machine's; 0: by less than can
// be told, as the header has whole seconds, or it does not say.
func ahead(h http.Header) time.Duration {
	at, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		return 0
	}
	if apart := time.Until(at); apart < -2*time.Second || apart > time.Second {
		return apart
	}
	return 0
}

func (c *Client) prepare(ctx context.Context, r request) (*http.Request, error) {
	if whole, is := r.body.(*bytes.Reader); is { // it may have been read for a member that died before it got any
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
	for key, values := range r.header {
		req.Header[key] = values
	}
	if r.body != nil {
		req.ContentLength = r.size
	}
	req.Header.Set("Accept", "application/json")
	c.authorize(req)
	return req, nil
}
