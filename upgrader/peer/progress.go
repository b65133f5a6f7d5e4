package peer

import (
	"context"
	"fmt"
	"io"
	"time"
)

// This file limits a transfer's idle time instead of its total duration, so that a slow link works and
// a dead one is detected.

// IdleDeadline ends a context unless it is extended in time.
type IdleDeadline struct {
	limit  time.Duration
	timer  *time.Timer
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// WithIdleLimit returns a context that ends after limit without progress. The caller calls Stop.
func WithIdleLimit(ctx context.Context, limit time.Duration) (context.Context, *IdleDeadline) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(fmt.Errorf("no progress for %s", limit)) })
	return ctx, &IdleDeadline{limit: limit, timer: timer, ctx: ctx, cancel: cancel}
}

// Stop ends the context.
func (d *IdleDeadline) Stop() {
	d.cancel(nil)
	d.timer.Stop()
}

// Limit returns the time that may pass without progress.
func (d *IdleDeadline) Limit() time.Duration { return d.limit }

// Extend records progress.
func (d *IdleDeadline) Extend() { d.timer.Reset(d.limit) }

// Poll calls advanced in the background, ten times per limit, and extends the deadline when it returns true.
func (d *IdleDeadline) Poll(advanced func(context.Context) bool) {
	go func() {
		for tick := time.Tick(d.limit / 10); ; {
			select {
			case <-tick:
			case <-d.ctx.Done():
				return
			}
			if advanced(d.ctx) {
				d.Extend()
			}
		}
	}()
}

// Reader counts each byte read from r as progress.
func (d *IdleDeadline) Reader(r io.Reader) io.Reader { return reader{r, d} }

type reader struct {
	io.Reader
	deadline *IdleDeadline
}

func (r reader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if n > 0 {
		r.deadline.Extend()
	}
	return n, err
}
