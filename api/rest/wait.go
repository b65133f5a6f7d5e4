package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// waitLimit caps a long poll.
const waitLimit = 10 * time.Minute

// WhenChanged adds long polling to next. A client that sends "Prefer: wait=SECONDS" and its ETag
// gets a response once the content differs, or 304 at the timeout. changed returns a channel that
// is closed when the content may have changed. A drain ends the wait.
func WhenChanged(changed func() <-chan struct{}, next Handler) Handler {
	next = tagged(next)
	return func(h http.Header, r *http.Request) (int, any, error) {
		wait := preferredWait(r)
		if wait == 0 || r.Header.Get("If-None-Match") == "" {
			return next(h, r)
		}
		h.Set("Preference-Applied", "wait")
		ctx, cancel := context.WithTimeout(r.Context(), wait)
		defer cancel()
		v := requestOf(r)
		v.drain.add(v, cancel)
		for {
			change := changed()
			status, body, err := next(h, r)
			if p, is := body.(Page); err != nil || !is || !unchanged(r, p.etag) {
				return status, body, err
			}
			select {
			case <-change:
			case <-ctx.Done():
				return status, body, err
			}
			if v.recheck == nil {
				continue
			}
			if err := v.recheck(); err != nil {
				return 0, nil, err
			}
		}
	}
}

// tagged adds an ETag to next's response, unless it has one.
func tagged(next Handler) Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		status, body, err := next(h, r)
		if _, is := body.(Page); is || err != nil {
			return status, body, err
		}
		page, err := Tagged(body)
		return status, page, err
	}
}

// preferredWait returns the client's preferred wait (RFC 7240), or 0 if it is absent or malformed.
func preferredWait(r *http.Request) time.Duration {
	for _, header := range r.Header.Values("Prefer") {
		for _, one := range strings.Split(header, ",") {
			name, value, _ := strings.Cut(one, "=")
			seconds, err := strconv.Atoi(strings.TrimSpace(value))
			if strings.EqualFold(strings.TrimSpace(name), "wait") && err == nil && seconds > 0 {
				return time.Duration(min(seconds, int(waitLimit/time.Second))) * time.Second
			}
		}
	}
	return 0
}
