package confirm

import (
	"context"
	"sync/atomic"
)

type key struct{}

// With returns the context of a request that is bound to s.
func With(ctx context.Context, s State) context.Context {
	pending := new(atomic.Pointer[State])
	pending.Store(&s)
	return context.WithValue(ctx, key{}, pending)
}

// Pending returns the State that the request is bound to, until its first command has been applied.
func Pending(ctx context.Context) (State, bool) {
	if pending, bound := ctx.Value(key{}).(*atomic.Pointer[State]); bound {
		if s := pending.Load(); s != nil {
			return *s, true
		}
	}
	return State{}, false
}

// Release ends the binding. A request's first command changes the state, which must not refuse its further ones.
func Release(ctx context.Context) {
	if pending, bound := ctx.Value(key{}).(*atomic.Pointer[State]); bound {
		pending.Store(nil)
	}
}
