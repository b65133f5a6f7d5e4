package cluster

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
)

// This file forwards requests to the leader. It holds a request while leadership moves, and
// gives up on a leader that goes silent without closing its connections, as a suspended or
// disconnected one does.
//
// A request may reach a leader twice, so every request must be idempotent.

// holdLimit is how long a write or a consistent read waits for a leader.
const holdLimit = 10 * time.Second

// The delay between attempts to reach the leader doubles up to usualPause, which covers an election. In a longer outage
// it grows with the time waited, up to longestPause.
const (
	usualPause   = 50 * time.Millisecond
	longestPause = time.Second
)

// nextPause returns the delay after last, when the leader has been unreachable for waited.
func nextPause(last, waited time.Duration) time.Duration {
	if long := min(waited/10, longestPause); long > usualPause {
		return long/2 + rand.N(long/2)
	}
	return min(2*last, usualPause)
}

// retryable reports whether a retry, possibly on another member, may succeed. Forbidden is retryable, because
// the target may not know yet that this member has joined.
func retryable(err error) bool {
	var moved *port.NotLeaderError
	var unreachable *port.UnreachableError
	return errors.As(err, &moved) || errors.As(err, &unreachable) || model.KindOf(err) == model.Forbidden
}

// unanswered reports whether err only says that ctx is done. A request can time out on the leader too. If its
// entry is already in the log, it is still committed once the disks or followers catch up.
func unanswered(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, ctx.Err()) && model.KindOf(err) == ""
}

// leaderView is what a router asks its Node. Tests replace it to play a leader that moves or hangs.
type leaderView interface {
	Leader() (id string, known bool)
	Leadership() <-chan struct{}
	Voters() []string
	Ping(ctx context.Context, member string) error
	NoLeader() string
	// grace returns how much longer than in a small cluster this member waits for the leader.
	grace() time.Duration
}

// router finds the leader for one member.
type router struct {
	self      string // the id of this member
	view      leaderView
	firstHint string          // the member to try first while no leader is known; may be empty
	life      context.Context // cancelling it fails all waiting requests
	hold      time.Duration   // replaces holdLimit unless it is 0; tests raise it
}

// limit returns how long a write or a consistent read waits for a leader.
func (r *router) limit() time.Duration { return cmp.Or(r.hold, holdLimit) }

// write calls try with the leader's ID, retrying until a leader answers or ctx is done. try must be
// idempotent.
func (r *router) write(ctx context.Context, what string, try func(ctx context.Context, leader string) error) error {
	return r.through(ctx, routedRequest{what: what, writes: true}, try)
}

// read is like write, for requests that change nothing.
func (r *router) read(ctx context.Context, what string, try func(ctx context.Context, leader string) error) error {
	return r.through(ctx, routedRequest{what: what}, try)
}

// routedRequest describes a request for error messages.
type routedRequest struct {
	what   string
	writes bool // true for a write, whose outcome is unknown if no response arrives
}

func (q routedRequest) stopping() error {
	if q.writes {
		return model.Problemf(model.Unavailable, "%s: this member is stopping, and the request may have been carried out: check before you try again", q.what)
	}
	return model.Problemf(model.Unavailable, "%s: this member is stopping", q.what)
}

func (r *router) through(ctx context.Context, q routedRequest, try func(ctx context.Context, leader string) error) error {
	s := leaderSearch{router: r}
	if _, known := r.view.Leader(); !known {
		s.hint = r.firstHint
	}
	for pause, since := time.Millisecond, time.Now(); ; pause = nextPause(pause, time.Since(since)) {
		changed := r.view.Leadership()
		led, _ := r.view.Leader() // read before choosing the target, so that no change is missed
		target := s.next()
		err := r.attempt(ctx, target, led, try)
		if !retryable(err) && !unanswered(ctx, err) {
			return err
		}
		if s.learn(target, err) && ctx.Err() == nil {
			continue
		}
		select {
		case <-changed:
			since = time.Now()
		case <-time.After(pause):
		case <-r.life.Done():
			return q.stopping()
		case <-ctx.Done():
			return r.gaveUp(ctx, q, err)
		}
	}
}

func (r *router) gaveUp(ctx context.Context, q routedRequest, last error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	const peers = "see which members are up with `theseus system ha peers`"
	switch why := r.view.NoLeader(); {
	case why != "" && q.writes:
		return model.Problemf(model.Unavailable, "%s: the request may have been carried out; check before you try again: %s", q.what, why)
	case why != "":
		return model.Problemf(model.Unavailable, "%s: %s", q.what, why)
	case q.writes:
		return model.Problemf(model.Unavailable, "%s: no leader answered in time, and the request may have been carried out: %s, check the result, and try again (%v)", q.what, peers, last)
	}
	return model.Problemf(model.Unavailable, "%s: no leader answered in time: %s, and try again (%v)", q.what, peers, last)
}

// attempt calls try once. The argument led is the leader that was known when target was chosen. The call is
// cancelled if a new leader other than target is elected, or if target stops responding.
func (r *router) attempt(ctx context.Context, target, led string, try func(context.Context, string) error) error {
	if target == r.self {
		return try(ctx, target)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(r.watchTarget(ctx, target, led)) }()
	err := try(ctx, target)
	if cause := context.Cause(ctx); err != nil && cause != nil && errors.Is(ctx.Err(), context.Canceled) && retryable(cause) {
		return cause
	}
	return err
}

// watchTarget returns when waiting for target has become pointless. A suspended or disconnected member does
// not close its connections, so it is pinged periodically. The request itself may take any time.
func (r *router) watchTarget(ctx context.Context, target, led string) error {
	heard := make(chan error, 1) // ping in the background, to notice an election meanwhile
	for tick := time.After(r.firstPing()); ; {
		changed := r.view.Leadership()
		if now, known := r.view.Leader(); known && now != led && now != target {
			return &port.NotLeaderError{Leader: now, Cause: errors.New("another member is now the leader")}
		}
		select {
		case <-changed:
		case <-tick:
			go func() { heard <- r.checkReachable(ctx, target) }()
		case err := <-heard:
			if err != nil {
				return err
			}
			tick = time.After(pingInterval)
		case <-ctx.Done():
			return nil
		}
	}
}

// pingInterval is how often a member is pinged while a request to it is pending.
const pingInterval = time.Second

// firstPing returns the delay of a request's first ping. A ping needs a second connection, and the handshakes of many members
// would slow a busy leader further.
func (r *router) firstPing() time.Duration { return pingInterval + r.view.grace() }

// silentLimit is the timeout for that ping. It is long enough for a busy member.
const silentLimit = 3 * time.Second

// checkReachable returns an UnreachableError if a member does not answer a ping, and nil otherwise.
func (r *router) checkReachable(ctx context.Context, member string) error {
	ctx, cancel := context.WithTimeout(ctx, silentLimit)
	defer cancel()
	err := r.view.Ping(ctx, member)
	if _, ok := errors.AsType[*port.UnreachableError](err); ok {
		return err
	}
	return nil
}

// leaderSearch is the state of one request's search for the leader.
type leaderSearch struct {
	*router
	hint   string // asked next, if not empty
	failed string // the last target, if it failed
	turn   int    // round-robin position among the voters, while no leader is known
	hops   int    // hints followed since the last pause
}

// next returns the member to try: the hint if there is one, then Raft's leader, then the voters in turn. The
// leader that Raft reports may be dead, so attempts alternate between it and the other voters.
func (s *leaderSearch) next() string {
	if id := s.hint; id != "" {
		s.hint = ""
		return id
	}
	if id, ok := s.view.Leader(); ok && id != s.failed {
		return id
	}
	s.failed = ""
	voters := s.view.Voters()
	if len(voters) == 0 {
		return s.self
	}
	s.turn++
	return voters[s.turn%len(voters)]
}

// learn records a failure, and reports whether to retry without a pause.
func (s *leaderSearch) learn(target string, err error) bool {
	s.failed = target
	var moved *port.NotLeaderError
	if errors.As(err, &moved) && moved.Leader == target {
		s.failed = "" // the member is elected but not ready yet: retry it, because the next voter may be the dead former leader
	}
	if !errors.As(err, &moved) || moved.Leader == "" || moved.Leader == target || s.hops > 2 ||
		!slices.Contains(s.view.Voters(), moved.Leader) {
		s.hops = 0
		return false
	}
	s.hint, s.hops = moved.Leader, s.hops+1
	return true
}
