package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/proxy"
	"github.com/theseusd/theseus/model"
)

// Event is an event from the server, with its object left undecoded.
type Event struct {
	model.Event
	Object json.RawMessage
	Raw    json.RawMessage `json:"-"` // the whole event
}

// Watcher follows the event stream across member restarts. When a stream ends, it resumes on
// another member, and delivers each event once. Client and See are required.
type Watcher struct {
	Client  *Client
	Filter  string        // TYPE.ACTION.KEY; default: all events
	After   string        // resume after this event ID; default: new events only
	Silence time.Duration // give up after this long without an answer; must be set to survive a restart

	// See is called for each event. Run ends when it returns true or an error. If the error is
	// transient, such as a 503 from a member, See is called again with the same event.
	See  func(Event) (enough bool, err error)
	Lost func(err error) // called after each failed attempt

	next string // the ID read most recently
}

// streamIdleTimeout is the idle timeout of a stream. The server sends a line every 15 seconds.
const streamIdleTimeout = 45 * time.Second

// errStreamIdle ends a stream that has been idle for too long.
var errStreamIdle = fmt.Errorf("no data received for %s", streamIdleTimeout)

// errStopWatching ends a stream once See has returned true.
var errStopWatching = errors.New("stopped by the callback")

// Run delivers events until See returns true, and then returns nil. Otherwise it returns the error
// that stopped it.
func (w Watcher) Run(ctx context.Context) error {
	ask := append([]*Client{w.Client}, w.Client.others...)
	met, heard := false, time.Now()
	for pause := firstPause; ; pause = min(2*pause, longPause) {
		before := w.After
		err := w.stream(ctx, ask[0])
		switch {
		case errors.Is(err, errStopWatching):
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && !isTransient(err, met):
			return err
		}
		if err == nil || w.After != before {
			heard, pause = time.Now(), firstPause
			if !met {
				ask, met = append(ask, w.others(ctx, ask[0])...), true
			}
		} else if w.Lost != nil {
			w.Lost(err)
		}
		if time.Since(heard) > w.Silence {
			return err
		}
		if !sleep.For(ctx, pause) {
			return ctx.Err()
		}
		ask = append(ask[1:], ask[0])
	}
}

// isTransient reports whether err is transient: no answer, or a server that is starting or has no leader. A
// certificate error is transient once any member has answered (met), because it may then concern just one of
// the other members.
func isTransient(err error, met bool) bool {
	if refused, ok := errors.AsType[*model.Error](err); ok {
		return refused.Code >= 500
	}
	var gone *Unreachable
	return errors.As(err, &gone) && (met || retryable(err))
}

// others returns clients for the other members that c knows, with the same TLS settings.
func (w Watcher) others(ctx context.Context, c *Client) (all []*Client) {
	var peers []model.Peer
	if _, err := withoutRetries([]*Client{c})[0].Read(ctx, "system/consensus/peers", nil, &peers); err != nil {
		return nil // with no other members known, the caller retries c
	}
	for _, p := range peers {
		if other, err := c.at(p.ApiUrl); err == nil && other.Endpoint() != c.Endpoint() {
			all = append(all, other)
		}
	}
	return all
}

// stream reads one member's events. It returns nil if the member ends the stream.
func (w *Watcher) stream(ctx context.Context, c *Client) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(streamIdleTimeout, func() { cancel(errStreamIdle) })
	defer silent.Stop()
	r := request{method: http.MethodGet, path: "events", query: url.Values{}, within: streamIdleTimeout}
	if w.Filter != "" {
		r.query.Set("filter", w.Filter)
	}
	if w.After != "" {
		r.query.Set("after", w.After)
	}
	req, err := c.prepare(ctx, r)
	if err != nil {
		return err
	}
	res, err := c.http.Do(req)
	if err != nil {
		return c.streamError(ctx, err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(res.Body, maxResponseSize))
		return refusal(res.StatusCode, body)
	}
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxResponseSize)
	for lines.Scan() {
		silent.Reset(streamIdleTimeout)
		if err := w.take(lines.Text()); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return c.streamError(ctx, err)
	}
	return nil
}

// streamError wraps the error of a broken stream. It reports an idle timeout as such, not as a
// cancellation.
func (c *Client) streamError(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errStreamIdle) {
		err = errStreamIdle
	}
	return &Unreachable{Endpoint: c.Endpoint(), Err: proxy.Cause(err)}
}

// take parses one line of the stream. An event's ID precedes its data.
func (w *Watcher) take(line string) error {
	name, value, _ := strings.Cut(line, ": ")
	switch name {
	case "id":
		w.next = value
	case "":
		w.After = w.next
	case "data":
		e := Event{Raw: json.RawMessage(value)}
		if err := json.Unmarshal(e.Raw, &e); err != nil {
			return fmt.Errorf("read an event: %w", err)
		}
		enough, err := w.See(e)
		if err != nil {
			return err // the event is redelivered if the error is transient
		}
		w.After = w.next // the stream may break before the event's closing blank line
		if enough {
			return errStopWatching
		}
	}
	return nil
}
