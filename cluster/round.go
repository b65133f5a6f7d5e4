package cluster

import (
	"context"
	"sync"
	"time"
)

// This file answers concurrent identical requests with one call.
//
// A caller always gets the result of a call that began after its request, so the result is as fresh as if the
// caller had made its own call. golang.org/x/sync/singleflight, in contrast, gives late callers the result of
// the call in progress.

// maxWait is how long a round may delay the next one, so that a hung call does not block later calls.
const maxWait = 250 * time.Millisecond

// Rounds batches requests into successive calls of one function.
type Rounds[T any] struct {
	call func() (T, error)

	mu   sync.Mutex // guards the fields below
	next *round[T]  // not started yet; nil if no caller is waiting
	last *round[T]  // the most recently started
}

type round[T any] struct {
	ended  chan struct{} // closed once answer and err are set
	answer T
	err    error
}

// RoundsOf returns the Rounds for call. Callers share the call and cannot cancel it, so it needs its own timeout.
func RoundsOf[T any](call func() (T, error)) *Rounds[T] { return &Rounds[T]{call: call} }

// Ask returns the result of the next round, or ctx's error.
func (r *Rounds[T]) Ask(ctx context.Context) (answer T, err error) {
	one := r.join()
	select {
	case <-one.ended:
		return one.answer, one.err
	case <-ctx.Done():
		return answer, ctx.Err()
	}
}

// join returns the next round, creating it if needed.
func (r *Rounds[T]) join() *round[T] {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &round[T]{ended: make(chan struct{})}
		go r.run(r.next, r.last)
	}
	return r.next
}

func (r *Rounds[T]) run(one, before *round[T]) {
	if before != nil {
		select {
		case <-before.ended:
		case <-time.After(maxWait):
		}
	}
	r.mu.Lock()
	r.next, r.last = nil, one // advance before the call, so that later callers get the next round
	r.mu.Unlock()
	one.answer, one.err = r.call()
	close(one.ended)
}
