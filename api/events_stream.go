package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
)

// eventStream serves server-sent events, from now on or after the last event that the client has seen.
func (a *API) eventStream(h http.Header, r *http.Request) (int, any, error) {
	after, err := lastSeen(r)
	if err != nil {
		return 0, nil, err
	}
	wants, err := a.requestedFilters(r)
	if err != nil {
		return 0, nil, err
	}
	once, err := rest.QuerySwitch(r, "once")
	if err != nil {
		return 0, nil, err
	}
	f, err := a.follow(r.Context(), access.LoginOf(r).Role, after, wants)
	if err != nil {
		return 0, nil, err
	}
	f.once = once
	h.Set("X-Accel-Buffering", "no") // tell proxies not to buffer
	t := &eventWriter{follower: f}
	return http.StatusOK, rest.Stream{Kind: "text/event-stream", Next: t.next}, nil
}

// lastSeen returns the position of the last event that the client has seen. A browser that reconnects repeats its
// original URL, and sends that event's ID in a header.
func lastSeen(r *http.Request) (*eventPosition, error) {
	where, id := "the header Last-Event-ID", r.Header.Get("Last-Event-ID")
	if id == "" {
		input, came, err := rest.QueryValue(r, "after")
		if !came || err != nil {
			return nil, err
		}
		where, id = "the query parameter after", input
	}
	p, err := parsePosition(where, id)
	return &p, err
}

// requestedFilters returns the query's filter, or one that matches all events.
func (a *API) requestedFilters(r *http.Request) (func() []eventFilter, error) {
	input, came, err := rest.QueryValue(r, "filter")
	if err != nil {
		return nil, err
	}
	if !came {
		input = "*.*.*"
	}
	f, err := a.parseFilter(input)
	return func() []eventFilter { return []eventFilter{f} }, err
}

// eventWriter writes what a follower reads.
type eventWriter struct {
	follower *follower
	begun    bool
}

// retryLine makes browsers reconnect after one second instead of their default of three or more.
const retryLine = "retry: 1000\n"

// next returns the next event. If there is none, it returns just the client's position, so that the same
// entries are not scanned again after a reconnect.
func (t *eventWriter) next(ctx context.Context) ([]byte, bool, error) {
	var b bytes.Buffer
	if !t.begun {
		t.begun = true
		fmt.Fprintf(&b, "%sid: %s\n\n", retryLine, t.follower.at)
		return b.Bytes(), true, nil
	}
	e, err := t.follower.next(ctx)
	if err != nil {
		return nil, false, err
	}
	fmt.Fprintf(&b, "id: %s\n", t.follower.at)
	if e.Type != "" {
		raw, err := json.Marshal(e)
		if err != nil {
			return nil, false, fmt.Errorf("write event %s: %w", e.ID, err)
		}
		b.WriteString("data: ")
		b.Write(raw)
		b.WriteString("\n")
	}
	b.WriteString("\n")
	return b.Bytes(), !t.follower.over, nil
}
