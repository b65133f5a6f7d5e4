// Package round answers concurrent identical requests with one call.
//
// A caller always gets the result of a call that began after its request, so the result is as fresh
// as that of its own call would be. golang.org/x/sync/singleflight, in contrast, gives late callers
// the result of the call in progress.
package round

import (
	"context"
	"sync"
	"time"
)

// patience is for how long a round may keep the next one waiting: one that gets no answer
// must not hold up those that would.
const patience = 250 * time.Millisecond

// Rounds are calls of one kind, one after the other.
type Rounds[T any] struct {
	call func() (T, error)

	mu   sync.Mutex // held for what follows
	next *round[T]  // has not begun; nil if nobody waits for one
	last *round[T]  // has begun
}

type round[T any] struct {
	ended  chan struct{} // closed once what follows is there
	answer T
	err    error
}

// Of makes the rounds of a call. The call has to end by itself: it is for all who wait.
func Of[T any](call func() (T, error)) *Rounds[T] { return &Rounds[T]{call: call} }

// Ask returns the answer of the next round, unless ctx ends before.
func (r *Rounds[T]) Ask(ctx context.Context) (answer T, err error) {
	one := r.join()
	select {
	case <-one.ended:
		return one.answer, one.err
	case <-ctx.Done():
		return answer, ctx.Err()
	}
}

// join is the round that begins next.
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
		case <-time.After(patience):
		}
	}
	r.mu.Lock()
	r.next, r.last = nil, one // before the call: who asks from now on gets the next one
	r.mu.Unlock()
	one.answer, one.err = r.call()
	close(one.ended)
}
