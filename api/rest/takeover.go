package rest

import (
	"context"
	"net/http"
	"time"
)

// Takeover is a response that switches to another protocol. It owns the connection until it
// returns, and should return when ctx is done, as in a drain. It must call allowed before each
// send; an error means that the login has ended.
type Takeover func(ctx context.Context, w http.ResponseWriter, r *http.Request, allowed func() error)

func (s *Router) handOver(w http.ResponseWriter, r *http.Request, t Takeover) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	v := requestOf(r)
	v.begun = time.Now()
	s.drain.add(v, cancel)
	t(ctx, w, r, func() error {
		if v.recheck == nil {
			return nil
		}
		return v.recheck()
	})
}
