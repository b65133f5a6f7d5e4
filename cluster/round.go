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

// roundMaxWait is how long a round may delay the next one, so that a hung call does not block later calls.
const roundMaxWait = 250 * time.Millisecond

// rounds batches requests into successive calls of one function.
type rounds[T any] struct {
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

// roundsOf returns the rounds for call. Callers share the call and cannot cancel it, so it needs its own timeout.
func roundsOf[T any](call func() (T, error)) *rounds[T] { return &rounds[T]{call: call} }

// ask returns the result of the next round, or ctx's error.
func (r *rounds[T]) ask(ctx context.Context) (answer T, err error) {
	one := r.join()
	select {
	case <-one.ended:
		return one.answer, one.err
	case <-ctx.Done():
		return answer, ctx.Err()
	}
}

// join returns the next round, creating it if needed.
func (r *rounds[T]) join() *round[T] {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &round[T]{ended: make(chan struct{})}
		go r.run(r.next, r.last)
	}
	return r.next
}

func (r *rounds[T]) run(one, before *round[T]) {
	if before != nil {
		select {
		case <-before.ended:
		case <-time.After(roundMaxWait):
		}
	}
	r.mu.Lock()
	r.next, r.last = nil, one // advance before the call, so that later callers get the next round
	r.mu.Unlock()
	one.answer, one.err = r.call()
	close(one.ended)
}
