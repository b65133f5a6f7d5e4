package route

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
)

// HoldLimit is how long a write or a consistent read is held while leadership moves.
const HoldLimit = 10 * time.Second

// longestPause between two attempts to reach the leader.
const longestPause = 50 * time.Millisecond

// again reports whether err means that another member, or a later moment, may do.
// A member that has not heard yet that this one joined answers Forbidden.
func again(err error) bool {
	var moved *port.NotLeaderError
	var silent *port.UnreachableError
	return errors.As(err, &moved) || errors.As(err, &silent) || model.KindOf(err) == model.Forbidden
}

// unanswered reports whether err is no more than the end of ctx. This member may lead itself: what is in
// its log by then is committed once the disks or the others are fast enough again.
func unanswered(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, ctx.Err()) && model.KindOf(err) == ""
}

// Raft is what is known here of who leads.
type Raft interface {
	Leader() (id string, known bool)
	// Leadership is closed at the next change of that.
	Leadership() <-chan struct{}
	Voters() []string
}

// Health is asked while the leader is silent, and when there is none.
type Health interface {
	Ping(ctx context.Context, member string) error
	NoLeader() string
}

// Router finds the leader for one member.
type Router struct {
	Self   string // the id of this member
	Raft   Raft
	Health Health
	Hint   string          // who is asked first while nobody is known to lead; may be empty
	Life   context.Context // nothing is held any longer when it has ended
	Hold   time.Duration   // replaces HoldLimit unless it is 0; tests raise it
}

// Limit is how long a write or a consistent read is held.
func (r *Router) Limit() time.Duration { return cmp.Or(r.Hold, HoldLimit) }

// Through runs try against the leader, wherever it is, until it is
// answered or ctx is over. What is tried must bear being tried again.
func (r *Router) Through(ctx context.Context, what string, try func(ctx context.Context, leader string) error) error {
	return r.through(ctx, request{what: what, writes: true}, try)
}

// Read is Through for what changes nothing.
func (r *Router) Read(ctx context.Context, what string, try func(ctx context.Context, leader string) error) error {
	return r.through(ctx, request{what: what}, try)
}

// request is what is asked of the leader, for people.
type request struct {
	what   string
	writes bool // without an answer nobody knows whether it was carried out
}

func (q request) stopping() error {
	if q.writes {
		return model.Problemf(model.Unavailable, "%s: this member is stopping, and it may have been carried out: check before you try again", q.what)
	}
	return model.Problemf(model.Unavailable, "%s: this member is stopping", q.what)
}

func (r *Router) through(ctx context.Context, q request, try func(ctx context.Context, leader string) error) error {
	s := search{Router: r}
	if _, known := r.Raft.Leader(); !known {
		s.hint = r.Hint
	}
	for pause := time.Millisecond; ; pause = min(2*pause, longestPause) {
		changed := r.Raft.Leadership()
		led, _ := r.Raft.Leader() // before the target is chosen: no change goes unseen
		target := s.next()
		err := r.attempt(ctx, target, led, try)
		if !again(err) && !unanswered(ctx, err) {
			return err
		}
		if s.learn(target, err) && ctx.Err() == nil {
			continue
		}
		select {
		case <-changed:
		case <-time.After(pause):
		case <-r.Life.Done():
			return q.stopping()
		case <-ctx.Done():
			return r.gaveUp(ctx, q, err)
		}
	}
}

func (r *Router) gaveUp(ctx context.Context, q request, last error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	const peers = "see which members are up with `theseus system ha peers`"
	switch why := r.Health.NoLeader(); {
	case why != "" && q.writes:
		return model.Problemf(model.Unavailable, "%s: it may have been carried out, check before you try again: %s", q.what, why)
	case why != "":
		return model.Problemf(model.Unavailable, "%s: %s", q.what, why)
	case q.writes:
		return model.Problemf(model.Unavailable, "%s: no leader answered in time, and it may have been carried out: %s, check, and try again (%v)", q.what, peers, last)
	}
	return model.Problemf(model.Unavailable, "%s: no leader answered in time: %s, and try again (%v)", q.what, peers, last)
}

// attempt is one try. It ends early when another member turns out to lead than the
// one that led when the target was chosen, and when the target falls silent.
func (r *Router) attempt(ctx context.Context, target, led string, try func(context.Context, string) error) error {
	if target == r.Self {
		return try(ctx, target)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(r.whyNotWait(ctx, target, led)) }()
	err := try(ctx, target)
	if cause := context.Cause(ctx); err != nil && cause != nil && errors.Is(ctx.Err(), context.Canceled) && again(cause) {
		return cause
	}
	return err
}

// whyNotWait returns when the target's answer need not be waited for any more. A
// member that is stopped, or whose cable is cut, closes no connection: so it is
// asked now and then whether it is there. An answer to what it was asked may take
// as long as it takes.
func (r *Router) whyNotWait(ctx context.Context, target, led string) error {
	heard := make(chan error, 1) // while it is asked another member may be elected
	for tick := time.After(lookEvery); ; {
		changed := r.Raft.Leadership()
		if now, known := r.Raft.Leader(); known && now != led && now != target {
			return &port.NotLeaderError{Leader: now, Cause: errors.New("another member leads now")}
		}
		select {
		case <-changed:
		case <-tick:
			go func() { heard <- r.silent(ctx, target) }()
		case err := <-heard:
			if err != nil {
				return err
			}
			tick = time.After(lookEvery)
		case <-ctx.Done():
			return nil
		}
	}
}

// lookEvery is how often it is asked whether a member is there that has yet to answer.
const lookEvery = time.Second

// silentLimit is how long a member that was asked to lead may be silent: long, for
// one that is merely busy.
const silentLimit = 3 * time.Second

// silent is that a member gives no answer, or nil.
func (r *Router) silent(ctx context.Context, member string) error {
	ctx, cancel := context.WithTimeout(ctx, silentLimit)
	defer cancel()
	err := r.Health.Ping(ctx, member)
	var silent *port.UnreachableError
	if errors.As(err, &silent) {
		return err
	}
	return nil
}

// search is one request's, for the leader.
type search struct {
	*Router
	hint   string // asked next, if not empty
	failed string // did not answer as leader the last time
	turn   int    // of the other members, when nobody knows
	hops   int    // made on a hint since the last pause
}

// next is whom to ask: who was named, else whom raft takes for the leader, else
// the members in turn. A leader that raft still believes in may be dead, so it
// takes turns with the others.
func (s *search) next() string {
	if id := s.hint; id != "" {
		s.hint = ""
		return id
	}
	if id, ok := s.Raft.Leader(); ok && id != s.failed {
		return id
	}
	s.failed = ""
	voters := s.Raft.Voters()
	if len(voters) == 0 {
		return s.Self
	}
	s.turn++
	return voters[s.turn%len(voters)]
}

// learn takes note of a failure, and reports whether to go on without a pause.
func (s *search) learn(target string, err error) bool {
	s.failed = target
	var moved *port.NotLeaderError
	if errors.As(err, &moved) && moved.Leader == target {
		s.failed = "" // it was elected, and leads in a moment: the next one in turn may be the dead one
	}
	if !errors.As(err, &moved) || moved.Leader == "" || moved.Leader == target || s.hops > 2 ||
		!slices.Contains(s.Raft.Voters(), moved.Leader) {
		s.hops = 0
		return false
	}
	s.hint, s.hops = moved.Leader, s.hops+1
	return true
}
