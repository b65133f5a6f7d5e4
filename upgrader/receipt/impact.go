package receipt

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// The code in impact*.go measures an upgrade's effect on clients. During an upgrade the members probe each
// other as a client would: a new API connection, a write and a consistent read. The results go into
// the upgrade record. An upgrade never waits for a probe or fails because of one.

// Prober probes other members and writes the results to the upgrade record.
type Prober struct {
	*node.Node
	// Connect sends a request to a member's API on a new connection.
	Connect func(ctx context.Context, m model.Member) error
	// Capabilities returns the running binary's capabilities as text.
	Capabilities func() string

	reporting sync.Mutex // held while a report is proposed

	mu        sync.Mutex // guards the fields below
	plan      plan
	changed   chan struct{} // closed when the plan changes
	reported  plan          // the run for which this process has reported its binary
	planSince time.Time     // when this process learned of the run
	targets   map[string]*target
	tick      time.Time // start of the last round; zero while not probing
	stopped   time.Time // when a late round last showed that this process had been suspended
}

// target is a probed member. Connections and writes are probed independently, because a write may block for
// the member's whole downtime.
type target struct {
	seen               model.Probes // since the last report
	connect, readWrite lane
}

// lane is a sequence of probes of one kind, sent one at a time.
type lane struct {
	probing      bool      // a probe is in flight
	due          time.Time // time of the next probe
	failingSince time.Time // zero if the last probe succeeded
}

// NewProber returns a Prober and registers its member-to-member handlers.
func NewProber(n *node.Node, connect func(context.Context, model.Member) error, capabilities func() string) *Prober {
	p := &Prober{Node: n, Connect: connect, Capabilities: capabilities, changed: make(chan struct{}), targets: map[string]*target{}}
	n.Cluster.Handle(pathProbe, p.handleProbe)
	n.Cluster.Handle(pathProbed, p.handleReportNow)
	return p
}

// Heed updates the probe plan from the records. open reports whether the upgrade's window is open.
func (p *Prober) Heed(on ledger.Picture, open bool) {
	made := planOf(on, p.Self.ID, open)
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.plan
	p.plan = made
	if made.sameRun(before) && made.every == before.every && slices.Equal(made.leaving, before.leaving) {
		return
	}
	if !made.sameRun(before) {
		p.planSince, p.targets = time.Now(), map[string]*target{}
	}
	for _, id := range made.leaving {
		if t := p.targets[id]; t != nil && !slices.Contains(before.leaving, id) {
			t.connect.due = time.Time{}
			t.readWrite.due = time.Time{}
		}
	}
	close(p.changed)
	p.changed = make(chan struct{})
}

// suspendThreshold is how late a round must be for this process to assume that it was suspended. The round's
// measurements are then discarded.
const suspendThreshold = 500 * time.Millisecond

// Run probes until ctx is done.
func (p *Prober) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { p.reportLoop(ctx) })
	for {
		every, changed := p.round(ctx, &running)
		if !wait(ctx, every, changed) {
			return ctx.Err()
		}
	}
}

// wait waits for d or a change; d == 0 means no timeout. It returns false if ctx is done.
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

// round starts the probes that are due, except in lanes with a probe in flight.
func (p *Prober) round(ctx context.Context, running *sync.WaitGroup) (tick time.Duration, changed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, plan := time.Now(), p.plan
	if p.wasSuspended(now) {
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
			if plan.ownTurn { // this member has just restarted, and the probes' handshakes would delay its waiting clients
				t.connect.due = now.Add(plan.every)
				t.readWrite.due = t.connect.due
			}
		}
		for l, ask := range map[*lane]probeFunc{&t.connect: p.probeConnect, &t.readWrite: p.probeReadWrite} {
			if l.probing || now.Before(l.due) {
				continue
			}
			next := plan.every
			switch {
			case !slices.Contains(plan.leaving, m.ID):
			case l == &t.readWrite:
				next = baseInterval * time.Duration(plan.turns)
			case l.failingSince.IsZero():
				next = fastInterval
			default:
				next = baseInterval
			}
			l.probing, l.due = true, now.Add(next-plan.tick()/2) // a tick may come a little early
			running.Go(func() { p.probe(ctx, m, t, l, ask) })
		}
	}
	return plan.tick(), p.changed
}

// wasSuspended reports whether the last round is overdue by more than suspendThreshold. The caller holds mu.
func (p *Prober) wasSuspended(now time.Time) bool {
	return !p.tick.IsZero() && now.Sub(p.tick) > idleFactor*p.plan.every+suspendThreshold
}
