package impact

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// Cluster is what a Prober asks of the member's place in the cluster.
type Cluster interface {
	ledger.Proposer
	peer.Caller
	// ReadIndex returns when the local store is as new as the cluster was at the call.
	ReadIndex(ctx context.Context) error
	// Handle answers the calls of other members.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// Config is what a Prober is made of.
type Config struct {
	Self    model.Member
	Cluster Cluster
	// Connect has the API of a member answer a request on a new connection.
	Connect func(ctx context.Context, m model.Member) error
	// Capabilities returns those of the executable that runs, in words.
	Capabilities func() string
	Log          *slog.Logger
}

// Prober probes other members for this one, and has on record what came of it.
type Prober struct {
	Config
	reporting sync.Mutex // held by who proposes a report

	mu      sync.Mutex // held for what follows
	plan    plan
	changed chan struct{} // closed when there is another plan
	told    plan          // the run in which this process has reported what it runs
	heeded  time.Time     // when this process learned of the run
	targets map[string]*target
	tick    time.Time // the last round began; zero: nobody is probed
	stopped time.Time // a round began late last: this process had been stopped
}

// target is a member that is probed. Whether it serves new connections is found out beside
// what it does for others: a write may wait for as long as it is out.
type target struct {
	seen         model.Probes // since the last report
	serves, does lane
}

// lane are probes of a member, one after the other.
type lane struct {
	probing bool      // one is under way
	due     time.Time // when the next one is
	silent  time.Time // since when there was no answer; zero: there was
}

// New makes a Prober, and registers what it answers to other members.
func New(c Config) *Prober {
	p := &Prober{Config: c, changed: make(chan struct{}), targets: map[string]*target{}}
	c.Cluster.Handle(pathProbe, p.answerProbe)
	c.Cluster.Handle(pathProbed, p.answerProbed)
	return p
}

// Heed has members probed as the records ask for; open is whether they may be upgraded now.
func (p *Prober) Heed(on ledger.Picture, open bool) {
	made := planOf(on, p.Self.ID, open)
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.plan
	if p.plan = made; made.sameRun(before) && made.every == before.every && made.leaving == before.leaving {
		return
	}
	if !made.sameRun(before) {
		p.heeded, p.targets = time.Now(), map[string]*target{}
	}
	if t := p.targets[made.leaving]; t != nil {
		t.serves.due = time.Time{}
	}
	close(p.changed)
	p.changed = make(chan struct{})
}

// late is when a round begins too late to be trusted: this process was stopped, and not the others.
const late = 500 * time.Millisecond

// Run probes for as long as ctx lasts.
func (p *Prober) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { p.keepReporting(ctx) })
	for {
		every, changed := p.round(ctx, &running)
		if !wait(ctx, every, changed) {
			return ctx.Err()
		}
	}
}

// wait returns false when ctx is over. 0 is for as long as nothing changes.
func wait(ctx context.Context, d time.Duration, changed <-chan struct{}) bool {
	var passed <-chan time.Time
	if d > 0 {
		passed = time.After(d)
	}
	select {
	case <-ctx.Done():
		return false
	case <-changed:
	case <-passed:
	}
	return true
}

// round begins the probes of each member that are due, but where the last one is under way.
func (p *Prober) round(ctx context.Context, running *sync.WaitGroup) (tick time.Duration, changed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, plan := time.Now(), p.plan
	if p.stoodStill(now) {
		p.stopped = now
	}
	if p.tick = now; plan.every == 0 {
		p.tick = time.Time{}
	}
	for _, m := range plan.members {
		t := p.targets[m.ID]
		if t == nil {
			t = &target{}
			p.targets[m.ID] = t
			if plan.ownTurn { // it has just restarted: the probes' handshakes would delay its waiting clients
				t.serves.due = now.Add(plan.every)
				t.does.due = t.serves.due
			}
		}
		for l, ask := range map[*lane]question{&t.serves: p.served, &t.does: p.done} {
			if l.probing || now.Before(l.due) {
				continue
			}
			next := plan.every
			if m.ID == plan.leaving {
				next = often
			}
			if m.ID == plan.leaving && l == &t.serves && l.silent.IsZero() {
				next = closely
			}
			l.probing, l.due = true, now.Add(next-plan.tick()/2) // a tick may come a little early
			running.Go(func() { p.probe(ctx, m, t, l, ask) })
		}
	}
	return plan.tick(), p.changed
}

// stoodStill is called with mu held.
func (p *Prober) stoodStill(now time.Time) bool {
	return !p.tick.IsZero() && now.Sub(p.tick) > calm*p.plan.every+late
}
