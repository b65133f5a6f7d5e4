package driver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// badStatus is an HTTP status that fails a request.
type badStatus int

func (s badStatus) Error() string {
	return fmt.Sprintf("the answer is %d %s", int(s), http.StatusText(int(s)))
}

// StatusError returns nil for a status below 400. A bare 503 is not marked as Full, since a broken back end causes it too.
func StatusError(answer *http.Response) error {
	status := answer.StatusCode
	asksToRetry := status == http.StatusServiceUnavailable && answer.Header.Get("Retry-After") != ""
	switch {
	case status < http.StatusBadRequest:
		return nil
	case status == http.StatusTooManyRequests, asksToRetry:
		return Full(badStatus(status))
	}
	return badStatus(status)
}

// StatusOf returns the HTTP status that has caused an error, or 0.
func StatusOf(err error) int {
	status, _ := errors.AsType[badStatus](err)
	return int(status)
}

// mayBeLimit reports whether a rate limit may have caused an error. By default, that of nginx answers with a bare 503.
func mayBeLimit(err error) bool {
	return StatusOf(err) == http.StatusTooManyRequests || StatusOf(err) == http.StatusServiceUnavailable
}

// exceptClientErrors drops an error such as 401 or 404, with which a working server answers.
func exceptClientErrors(err error) error {
	if status := StatusOf(err); status/100 == 4 && !mayBeLimit(err) {
		return nil
	}
	return err
}

// RepeatIfLimited sends the request of a probe. It sends it once more after a pause, if a rate limit may have turned it away.
func RepeatIfLimited(ctx context.Context, send func(context.Context) error) error {
	err := send(ctx)
	if mayBeLimit(err) && sleep.For(ctx, limitPause) {
		return send(ctx)
	}
	return err
}

// webRequest is one HTTP request, whose answer several attempts may judge.
type webRequest struct {
	send func(context.Context) error

	mu   sync.Mutex // guards the fields below, and is held during send
	sent bool
	err  error
}

// result sends the request, unless that has been done.
func (r *webRequest) result(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.sent {
		r.err = r.send(ctx)
		r.sent = true
	}
	return r.err
}

func (r *webRequest) turnedAway() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return mayBeLimit(r.err)
}

// forget makes the next call of result send the request again.
func (r *webRequest) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent = false
}

// attempt returns a check that passes the request's result through judge.
func (r *webRequest) attempt(step, target string, judge func(error) error) Attempt {
	a := Try(step, target, func(ctx context.Context) error { return judge(r.result(ctx)) })
	a.request = r
	return a
}
