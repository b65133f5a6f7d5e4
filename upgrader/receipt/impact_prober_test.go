package receipt

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// fakePeers simulates the members other than n1, and collects n1's proposals in reports.
type fakePeers struct {
	nodetest.NoCluster
	mu      sync.Mutex
	refuses error                    // error for every new connection
	hangs   map[string]time.Duration // how long a new connection to a member waits
	stalls  time.Duration            // how long a write takes
	breaks  int                      // number of member-to-member calls still to fail
	lost    bool                     // proposals fail
	takes   time.Duration            // duration of a proposal
	reports []fsm.UpgradeProbed
}

func (o *fakePeers) connect(ctx context.Context, m model.Member) error {
	o.mu.Lock()
	err, wait := o.refuses, o.hangs[m.ID]
	o.mu.Unlock()
	if err != nil || wait == 0 {
		return err
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(wait):
		return nil
	}
}

func (o *fakePeers) Call(_ context.Context, _, _ string, in, _ any) error {
	o.mu.Lock()
	broken, stall := o.breaks > 0, o.stalls
	o.breaks = max(0, o.breaks-1)
	o.mu.Unlock()
	if broken {
		return errors.New("the connection ended")
	}
	if in.(probeRequest).Write {
		<-time.After(stall)
	}
	return nil
}

func (o *fakePeers) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	o.mu.Lock()
	takes := o.takes
	o.mu.Unlock()
	<-time.After(takes)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lost {
		return fsm.Answer{}, errors.New("there is no leader")
	}
	var r fsm.UpgradeProbed
	err := json.Unmarshal(c.Body, &r)
	o.reports = append(o.reports, r)
	return fsm.Answer{}, err
}

func (o *fakePeers) ReadIndex(context.Context) error                                    { return nil }
func (o *fakePeers) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}

// set runs change under the lock.
func (o *fakePeers) set(change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change()
}

// sum returns the total reported for a member.
func (o *fakePeers) sum(of string) (all model.Probes) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.reports {
		all.Add(r.Seen[of])
	}
	return all
}

// reported returns a copy of the reports so far.
func (o *fakePeers) reported() []fsm.UpgradeProbed {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.reports)
}

func picture(up *model.Upgrade) ledger.Picture {
	return ledger.Picture{Runs: []*model.Upgrade{up}, Members: sample.Members(), Cluster: model.Cluster{Version: "1.0.0", Level: fsm.Level}}
}

// withProber runs f with n1's Prober on a fake clock, while n2 is being upgraded.
func withProber(t *testing.T, f func(*fakePeers, *Prober)) {
	synctest.Test(t, func(t *testing.T) {
		o := &fakePeers{hangs: map[string]time.Duration{}}
		p := NewProber(&node.Node{Self: sample.Members()["n1"], Cluster: o, Log: slog.New(slog.DiscardHandler)}, o.connect,
			func() string { return "cap_chown=ep" })
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- p.Run(ctx) }()
		p.Heed(picture(sample.Turn(sample.Rollout(), "n2", model.StepLeaving)), true)
		f(o, p)
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("Run = %v", err)
		}
	})
}

// advance moves the fake clock.
func advance(d time.Duration) { <-time.After(d) }

func TestProber_MeasuresDelays(t *testing.T) {
	withProber(t, func(o *fakePeers, _ *Prober) {
		advance(time.Second)
		o.set(func() { o.hangs["n2"] = 700 * time.Millisecond })
		advance(time.Second)
		o.set(func() { o.hangs["n2"] = 0 })
		advance(time.Second)
		o.set(func() { o.stalls = 300 * time.Millisecond })
		advance(time.Second)
		o.set(func() { o.stalls = 0 })
		advance(2 * reportEvery)
		two, three := o.sum("n2"), o.sum("n3")
		if two.Out != 700*time.Millisecond || two.Stall != 300*time.Millisecond || two.Failed != 0 || two.Sent < 30 {
			t.Errorf("n2: probes = %+v", two)
		}
		if three.Out != 0 || three.Stall != 300*time.Millisecond || three.Failed != 0 {
			t.Errorf("n3: probes = %+v", three)
		}
		if r := o.reported()[0]; r.Runs != (model.Executable{Version: "1.0.0", Image: sample.OldImage, Capabilities: "cap_chown=ep"}) || r.ID != "u1" || r.Run != 1 || r.Member != "n1" {
			t.Errorf("the first report is %+v", r)
		}
	})
}

// A restarting member is probed more often, because its restart may be shorter than the normal
// probe interval.
func TestProber_ProbesRestartingMemberMoreOften(t *testing.T) {
	withProber(t, func(o *fakePeers, _ *Prober) {
		advance(3 * time.Second)
		advance(2 * reportEvery)
		two, three := o.sum("n2").Sent, o.sum("n3").Sent
		// Each round has a connection, a write and a read; only the connection is probed more often.
		if want, got := float64(baseInterval/fastInterval+2)/3, float64(two)/float64(three); got < want*0.9 || got > want*1.1 {
			t.Errorf("n2, which is leaving, was sent %d requests, and n3 %d", two, three)
		}
	})
}

// A blocked write must not hide delayed connections.
func TestProber_ProbeKindsAreIndependent(t *testing.T) {
	withProber(t, func(o *fakePeers, _ *Prober) {
		o.set(func() { o.stalls = 2 * time.Second })
		advance(time.Second)
		o.set(func() { o.hangs["n2"] = 600 * time.Millisecond })
		advance(time.Second)
		o.set(func() { o.hangs["n2"], o.stalls = 0, 0 })
		advance(2 * reportEvery)
		if got := o.sum("n2"); got.Out != 600*time.Millisecond || got.Stall != 2*time.Second {
			t.Errorf("n2: probes = %+v", got)
		}
	})
}

func TestProber_MeasuresDowntime(t *testing.T) {
	withProber(t, func(o *fakePeers, _ *Prober) {
		advance(time.Second)
		o.set(func() { o.refuses = errors.New("connection refused") })
		advance(30 * time.Second)
		o.set(func() { o.refuses = nil })
		advance(2 * reportEvery)
		got := o.sum("n2")
		if off := got.Out - 30*time.Second; off.Abs() > baseInterval {
			t.Errorf("n2 was down for %s, and was measured as %s", 30*time.Second, got.Out)
		}
		if each := int(30 * time.Second / baseInterval); got.Failed < each-1 || got.Failed > each+1 {
			t.Errorf("%d probes failed, and about %d were made", got.Failed, each)
		}
	})
}

func TestProber_RetriesDroppedCall(t *testing.T) {
	withProber(t, func(o *fakePeers, _ *Prober) {
		o.set(func() { o.breaks = 20 })
		advance(2 * reportEvery)
		if got := o.sum("n2"); got.Failed != 0 || got.Out == 0 {
			t.Errorf("probes = %+v", got)
		}
	})
}

func TestProber_IgnoresOwnSuspension(t *testing.T) {
	withProber(t, func(o *fakePeers, p *Prober) {
		o.set(func() { o.hangs["n2"] = 3 * time.Second })
		advance(time.Second)
		p.mu.Lock()
		p.tick = p.tick.Add(-time.Minute) // as if the process had been suspended since that round
		p.mu.Unlock()
		o.set(func() { o.hangs["n2"] = 0 })
		advance(2*reportEvery + limit)
		if got := o.sum("n2"); got.Out != 0 || got.Sent == 0 {
			t.Errorf("probes = %+v", got)
		}
	})
}

func TestReport_RetriedWithoutLeader(t *testing.T) {
	withProber(t, func(o *fakePeers, p *Prober) {
		o.set(func() { o.lost, o.hangs["n3"] = true, 400*time.Millisecond })
		advance(5 * time.Second)
		if len(o.reported()) != 0 {
			t.Fatal("a report came through")
		}
		o.set(func() { o.lost, o.hangs["n3"] = false, 0 })
		advance(2 * reportEvery)
		if got := o.sum("n3"); got.Out != 400*time.Millisecond {
			t.Errorf("probes = %+v", got)
		}
	})
}

// Each report is a log entry and wakes every member, so the steps of a turn must not trigger one.
func TestReport_NotTriggeredByTurnSteps(t *testing.T) {
	withProber(t, func(o *fakePeers, p *Prober) {
		for _, step := range []model.Step{model.StepProbation, model.StepClaimed, model.StepLeaving, model.StepProbation} {
			advance(baseInterval)
			p.Heed(picture(sample.Turn(sample.Rollout(), "n3", step)), true)
		}
		advance(baseInterval)
		if len(o.reported()) != 1 {
			t.Errorf("%d reports within a second, want only the initial one: %+v", len(o.reported()), o.reported())
		}
	})
}

// A member comes back as the upgrade fails, and responds while the last report is being written.
func TestReport_IncludesLateResults(t *testing.T) {
	withProber(t, func(o *fakePeers, p *Prober) {
		advance(time.Second)
		o.set(func() { o.hangs["n2"], o.takes = 3*time.Second, time.Second })
		advance(2500 * time.Millisecond)
		p.Heed(picture(sample.FailedWith(model.StepFailed)), true)
		advance(5 * time.Second)
		if out := o.sum("n2").Out; out < 3*time.Second {
			t.Errorf("n2 was out for 3s, and was measured as %s", out)
		}
	})
}

func TestProber_StopsWithUpgrade(t *testing.T) {
	withProber(t, func(o *fakePeers, p *Prober) {
		advance(5 * time.Second)
		ended := sample.Done(sample.Rollout(), "n1", "n2", "n3")
		ended.Phase = model.PhaseFinished
		p.Heed(picture(ended), true)
		advance(limit)
		before := o.sum("n2")
		reports := len(o.reported())
		advance(time.Hour)
		if after := o.sum("n2"); after != before || before.Sent == 0 || len(o.reported()) != reports {
			t.Errorf("probes = %+v, and an hour later %+v; %d reports, and then %d", before, after, reports, len(o.reported()))
		}
	})
}

func TestRing_TwoProbersPerMember(t *testing.T) {
	up := sample.Rollout()
	up.Members = nil
	by := map[string]int{}
	all := []string{"a", "b", "c", "d", "e", "f"}
	for _, id := range all {
		up.Members = append(up.Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	up.Member("f").Step = model.StepExcluded
	for _, self := range all {
		for _, id := range targetsOf(up, self) {
			if by[id]++; id == self {
				t.Errorf("%s probes itself", self)
			}
		}
	}
	for _, id := range all[:5] {
		if by[id] != probers {
			t.Errorf("%s is probed by %d", id, by[id])
		}
	}
	if by["f"] != 0 {
		t.Error("an excluded member is probed")
	}
	up.Members = up.Members[:1]
	if got := targetsOf(up, "a"); len(got) != 0 {
		t.Errorf("a cluster of one probes %v", got)
	}
}

func TestProbeInterval(t *testing.T) {
	paused, checking, held := sample.Rollout(), sample.Rollout(), sample.Turn(sample.Rollout(), "n1", model.StepDraining)
	paused.Paused, held.Paused, checking.Phase = &model.Pause{}, &model.Pause{}, model.PhaseChecking
	many := sample.Rollout()
	for range 97 {
		many.Members = append(many.Members, model.Progress{})
	}
	for name, c := range map[string]struct {
		up   *model.Upgrade
		open bool
		want time.Duration
	}{
		"it rolls":                    {sample.Rollout(), true, baseInterval},
		"its window is closed":        {sample.Rollout(), false, 0},
		"it is paused":                {paused, true, 0},
		"it is paused and one is out": {held, false, baseInterval},
		"the new version is tried":    {checking, true, idleFactor * baseInterval},
		"it has failed":               {sample.FailedWith(model.StepFailed), true, 0},
		"there are a hundred members": {many, true, baseInterval * 100 / baseSize},
	} {
		if got := probeInterval(c.up, c.open); got != c.want {
			t.Errorf("%s: every %s, want %s", name, got, c.want)
		}
	}
	if made := planOf(picture(many), "n1", true); made.report != reportEvery*100/baseSize {
		t.Errorf("a hundred members report every %s", made.report)
	}
}

// A long outage must not keep the other members busy.
func TestProber_BacksOff(t *testing.T) {
	withProber(t, func(o *fakePeers, _ *Prober) {
		const many = 1 << 20
		o.set(func() { o.breaks = many })
		advance(10 * time.Second)
		o.set(func() {
			if asked := many - o.breaks; asked < 10 || asked > 1000 {
				t.Errorf("asked %d times in 10 seconds", asked)
			}
		})
	})
}

func TestProber_SkipsFirstRoundAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var connects atomic.Int64
		p := NewProber(&node.Node{Self: sample.Members()["n1"], Cluster: &fakePeers{}, Log: slog.New(slog.DiscardHandler)}, func(context.Context, model.Member) error { connects.Add(1); return nil },
			func() string { return "" })
		p.Heed(picture(sample.Turn(sample.Rollout(), "n1", model.StepLeaving)), true)
		go p.Run(t.Context())
		advance(baseInterval / 2)
		early := connects.Load()
		advance(baseInterval)
		if later := connects.Load(); early != 0 || later != probers {
			t.Errorf("%d probes at the start and %d one round later, want 0 and %d", early, later, probers)
		}
	})
}

func TestProber_DefersFirstReportAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &fakePeers{}
		p := NewProber(&node.Node{Self: sample.Members()["n1"], Cluster: o, Log: slog.New(slog.DiscardHandler)}, o.connect,
			func() string { return "" })
		p.Heed(picture(sample.Turn(sample.Rollout(), "n1", model.StepLeaving)), true)
		go p.Run(t.Context())
		var early, later int
		advance(baseInterval / 2)
		o.set(func() { early = len(o.reports) })
		advance(baseInterval)
		o.set(func() { later = len(o.reports) })
		if early != 0 || later != 1 {
			t.Errorf("%d reports at the start and %d one round later, want 0 and 1", early, later)
		}
	})
}
