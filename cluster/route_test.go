package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
)

// fakeCluster is a leaderView, with a settable leader and silent member.
type fakeCluster struct {
	mu       sync.Mutex // guards the fields below
	leader   string
	silent   string
	noLeader string // the result of NoLeader
	changed  chan struct{}
	patience time.Duration
}

func (p *fakeCluster) grace() time.Duration { return p.patience }

func (p *fakeCluster) Voters() []string { return []string{"a", "b", "c"} }
func (p *fakeCluster) NoLeader() string { return p.noLeader }

func (p *fakeCluster) Leader() (id string, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leader, p.leader != ""
}

func (p *fakeCluster) Leadership() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.changed
}

func (p *fakeCluster) Ping(_ context.Context, member string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if member == p.silent {
		return &port.UnreachableError{Member: member, Cause: errors.New("no response")}
	}
	return nil
}

// setLeader changes the leader.
func (p *fakeCluster) setLeader(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leader = id
	close(p.changed)
	p.changed = make(chan struct{})
}

// send routes a request from member c, and returns the members that it tried.
func (p *fakeCluster) send(t *testing.T, try func(ctx context.Context, leader string) error) (tried []string, err error) {
	t.Helper()
	p.changed = make(chan struct{})
	r := router{self: "c", view: p, life: t.Context()}
	err = r.write(t.Context(), "do it", func(ctx context.Context, leader string) error {
		tried = append(tried, leader)
		return try(ctx, leader)
	})
	return tried, err
}

func TestRouter_FollowsRedirect(t *testing.T) {
	p := &fakeCluster{leader: "a"}
	tried, err := p.send(t, func(_ context.Context, leader string) error {
		if leader == "a" {
			return &port.NotLeaderError{Leader: "b", Cause: errors.New("it handed over")}
		}
		return nil
	})
	if err != nil || !slices.Equal(tried, []string{"a", "b"}) {
		t.Errorf("asked %v: %v", tried, err)
	}
}

func TestRouter_WaitsForLeader(t *testing.T) {
	p := &fakeCluster{}
	tried, err := p.send(t, func(_ context.Context, leader string) error {
		if now, led := p.Leader(); led && now == leader {
			return nil
		}
		p.setLeader("b")
		return &port.NotLeaderError{Cause: errors.New("no leader")}
	})
	if err != nil || tried[len(tried)-1] != "b" {
		t.Errorf("asked %v: %v", tried, err)
	}
}

// The router must give up on a suspended or disconnected leader, although that leader's connections stay
// open.
func TestRouter_UnresponsiveLeader(t *testing.T) {
	p := &fakeCluster{leader: "a", silent: "a"}
	tried, err := p.send(t, func(ctx context.Context, leader string) error {
		if leader != "a" {
			return nil
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if err != nil || !slices.Equal(tried[:1], []string{"a"}) || len(tried) != 2 {
		t.Errorf("asked %v: %v", tried, err)
	}
}

func TestRouter_DoesNotRetryRefusal(t *testing.T) {
	p := &fakeCluster{leader: "a"}
	tried, err := p.send(t, func(context.Context, string) error { return model.Problemf(model.Conflict, "no") })
	if model.KindOf(err) != model.Conflict || len(tried) != 1 {
		t.Errorf("asked %v: %v", tried, err)
	}
}

func TestRouter_CallDuringShutdown(t *testing.T) {
	lifetime, end := context.WithCancel(t.Context())
	p := &fakeCluster{changed: make(chan struct{})}
	r := router{self: "c", view: p, life: lifetime}
	err := r.write(t.Context(), "do it", func(context.Context, string) error {
		end()
		return &port.NotLeaderError{Cause: errors.New("no leader")}
	})
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), "do it: this member is stopping, and the request may have been carried out") {
		t.Errorf("got %v", err)
	}
}

// Only the error of a write warns that it may have been applied.
func TestTimeout_OnlyWritesWarnOfUnknownOutcome(t *testing.T) {
	for _, why := range []string{"", "there is no leader: b does not answer"} {
		p := &fakeCluster{changed: make(chan struct{}), noLeader: why}
		r := router{self: "c", view: p, life: t.Context()}
		for writes, send := range map[bool]func(context.Context, string, func(context.Context, string) error) error{true: r.write, false: r.read} {
			ctx, cancel := context.WithDeadline(t.Context(), time.Now()) // already expired
			err := send(ctx, "do it", func(context.Context, string) error { return &port.NotLeaderError{Cause: errors.New("no leader")} })
			cancel()
			if model.KindOf(err) != model.Unavailable || strings.Contains(err.Error(), "may have been carried out") != writes || !strings.Contains(err.Error(), why) {
				t.Errorf("write %t: got %v", writes, err)
			}
		}
	}
}

// This member is the leader and its disk hangs. The write may still be applied later.
func TestTimeout_LocalWriteWarnsOfUnknownOutcome(t *testing.T) {
	p := &fakeCluster{leader: "c", changed: make(chan struct{})}
	r := router{self: "c", view: p, life: t.Context()}
	ctx, cancel := context.WithDeadline(t.Context(), time.Now())
	defer cancel()
	err := r.write(ctx, "do it", func(ctx context.Context, _ string) error {
		<-ctx.Done()
		return fmt.Errorf("append to the log: %w", ctx.Err())
	})
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), "do it: ") || !strings.Contains(err.Error(), "may have been carried out") {
		t.Errorf("got %v", err)
	}
}

// A newly elected member serves as leader only after its barrier entry is committed. Trying the other members
// meanwhile could reach the dead former leader.
func TestRouter_RetriesElectedMember(t *testing.T) {
	p, tries := &fakeCluster{leader: "b"}, 0
	tried, err := p.send(t, func(_ context.Context, leader string) error {
		if tries++; tries < 4 {
			return &port.NotLeaderError{Leader: "b", Cause: errors.New("its barrier has not passed")}
		}
		return nil
	})
	if err != nil || !slices.Equal(tried, []string{"b", "b", "b", "b"}) {
		t.Errorf("asked %v: %v", tried, err)
	}
}

// The hint names the member that led before the restart. That member may now be down or a follower.
func TestLeaderHint_UsedOnlyIfLeaderUnknown(t *testing.T) {
	for leader, want := range map[string]string{"": "b", "a": "a"} {
		p := &fakeCluster{leader: leader, changed: make(chan struct{})}
		r := router{self: "c", view: p, firstHint: "b", life: t.Context()}
		err := r.write(t.Context(), "do it", func(_ context.Context, tried string) error {
			if tried != want {
				t.Errorf("leader %q: tried %s", leader, tried)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestThrough_BacksOffInLongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began, early := &fakeCluster{}, time.Now(), 0
		tried, err := p.send(t, func(_ context.Context, leader string) error {
			if time.Since(began) < 500*time.Millisecond {
				early++
			} else if time.Since(began) > time.Minute {
				return nil
			}
			return &port.UnreachableError{Member: leader, Cause: errors.New("refused")}
		})
		if err != nil || early < 10 || len(tried) > 150 {
			t.Errorf("%d attempts in a minute, %d of them in its first half second: %v", len(tried), early, err)
		}
	})
}

func TestThrough_FirstPingWaitsForGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakeCluster{leader: "a", silent: "a", patience: 5 * time.Second}
		began := time.Now()
		var abandoned time.Duration
		_, err := p.send(t, func(ctx context.Context, leader string) error {
			if abandoned > 0 {
				return nil
			}
			<-ctx.Done()
			abandoned = time.Since(began)
			return ctx.Err()
		})
		if err != nil || abandoned != pingInterval+p.patience {
			t.Errorf("the first attempt was abandoned after %s; error %v", abandoned, err)
		}
	})
}
