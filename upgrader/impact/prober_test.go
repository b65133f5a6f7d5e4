package impact

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// others are the members beside n1, and the records: what n1 proposes is in reports.
type others struct {
	mu      sync.Mutex
	refuses error                    // of every new connection
	hangs   map[string]time.Duration // how long a new connection to a member waits
	stalls  time.Duration            // how long a write takes
	breaks  int                      // connections of members that end without an answer
	lost    bool                     // no proposal is answered
	takes   time.Duration            // how long a proposal does
	reports []fsm.UpgradeProbed
}

func (o *others) connect(ctx context.Context, m model.Member) error {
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

func (o *others) Call(_ context.Context, _, _ string, in, _ any) error {
	o.mu.Lock()
	broken, stall := o.breaks > 0, o.stalls
	o.breaks = max(0, o.breaks-1)
	o.mu.Unlock()
	if broken {
		return errors.New("the connection ended")
	}
	if in.(work).Write {
		<-time.After(stall)
	}
	return nil
}

func (o *others) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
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

func (o *others) ReadIndex(context.Context) error                                    { return nil }
func (o *others) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}

// set changes how they are from now on.
func (o *others) set(change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change()
}

// sum is what was reported of a member.
func (o *others) sum(of string) (all model.Probes) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.reports {
		all.Add(r.Seen[of])
	}
	return all
}

func picture(up *model.Upgrade) ledger.Picture {
	return ledger.Picture{Upgrade: up, Members: sample.Members(), Cluster: model.Cluster{Version: "1.0.0", Level: fsm.Level}}
}

// probing is n1 in time that passes by itself, while n2 is being upgraded.
func probing(t *testing.T, f func(*others, *Prober)) {
	synctest.Test(t, func(t *testing.T) {
		o := &others{hangs: map[string]time.Duration{}}
		p := New(Config{Self: sample.Members()["n1"], Cluster: o, Connect: o.connect, Capabilities: func() string { return "cap_chown=ep" }, Log: slog.New(slog.DiscardHandler)})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- p.Run(ctx) }()
		p.Heed(picture(sample.Turn(sample.Rollout(), "n2", model.StepLeaving)), true)
		f(o, p)
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("it ended with %v", err)
		}
	})
}

// pass lets time go by.
func pass(d time.Duration) { <-time.After(d) }

func TestWhatClientsWaitForIsSeen(t *testing.T) {
	probing(t, func(o *others, _ *Prober) {
		pass(time.Second)
		o.set(func() { o.hangs["n2"] = 700 * time.Millisecond })
		pass(time.Second)
		o.set(func() { o.hangs["n2"] = 0 })
		pass(time.Second)
		o.set(func() { o.stalls = 300 * time.Millisecond })
		pass(time.Second)
		o.set(func() { o.stalls = 0 })
		pass(2 * reportEvery)
		two, three := o.sum("n2"), o.sum("n3")
		if two.Out != 700*time.Millisecond || two.Stall != 300*time.Millisecond || two.Failed != 0 || two.Sent < 30 {
			t.Errorf("of n2 was seen %+v", two)
		}
		if three.Out != 0 || three.Stall != 300*time.Millisecond || three.Failed != 0 {
			t.Errorf("of n3 was seen %+v", three)
		}
		if r := o.reports[0]; r.Runs != (model.Executable{Version: "1.0.0", Image: sample.OldImage, Capabilities: "cap_chown=ep"}) || r.ID != "u1" || r.Run != 1 || r.Member != "n1" {
			t.Errorf("the first report is %+v", r)
		}
	})
}

// It is back within less than the others are probed by.
func TestAMemberThatIsAboutToBeOutIsProbedClosely(t *testing.T) {
	probing(t, func(o *others, _ *Prober) {
		pass(3 * time.Second)
		pass(2 * reportEvery)
		two, three := o.sum("n2").Sent, o.sum("n3").Sent
		// A new connection, a write and a read each time; the first alone more often.
		if want, got := float64(often/closely+2)/3, float64(two)/float64(three); got < want*0.9 || got > want*1.1 {
			t.Errorf("n2, which is leaving, was sent %d requests, and n3 %d", two, three)
		}
	})
}

// A write that waits for the member does not hide that new connections wait, too.
func TestAWriteThatWaitsHidesNothing(t *testing.T) {
	probing(t, func(o *others, _ *Prober) {
		o.set(func() { o.stalls = 2 * time.Second })
		pass(time.Second)
		o.set(func() { o.hangs["n2"] = 600 * time.Millisecond })
		pass(time.Second)
		o.set(func() { o.hangs["n2"], o.stalls = 0, 0 })
		pass(2 * reportEvery)
		if got := o.sum("n2"); got.Out != 600*time.Millisecond || got.Stall != 2*time.Second {
			t.Errorf("of n2 was seen %+v", got)
		}
	})
}

func TestAMemberThatIsDownIsOutForAsLongAsItIs(t *testing.T) {
	probing(t, func(o *others, _ *Prober) {
		pass(time.Second)
		o.set(func() { o.refuses = errors.New("connection refused") })
		pass(30 * time.Second)
		o.set(func() { o.refuses = nil })
		pass(2 * reportEvery)
		got := o.sum("n2")
		if off := got.Out - 30*time.Second; off.Abs() > often {
			t.Errorf("it was out for %s, and is said to have been for %s", 30*time.Second, got.Out)
		}
		if each := int(30 * time.Second / often); got.Failed < each-1 || got.Failed > each+1 {
			t.Errorf("%d probes failed, and about %d were made", got.Failed, each)
		}
	})
}

func TestAConnectionBetweenMembersThatEndsIsNoFailure(t *testing.T) {
	probing(t, func(o *others, _ *Prober) {
		o.set(func() { o.breaks = 20 })
		pass(2 * reportEvery)
		if got := o.sum("n2"); got.Failed != 0 || got.Out == 0 {
			t.Errorf("seen was %+v", got)
		}
	})
}

func TestAProcessThatStoodStillBlamesNobody(t *testing.T) {
	probing(t, func(o *others, p *Prober) {
		o.set(func() { o.hangs["n2"] = 3 * time.Second })
		pass(time.Second)
		p.mu.Lock()
		p.tick = p.tick.Add(-time.Minute) // as if it were the last one before it stopped
		p.mu.Unlock()
		o.set(func() { o.hangs["n2"] = 0 })
		pass(2*reportEvery + limit)
		if got := o.sum("n2"); got.Out != 0 || got.Sent == 0 {
			t.Errorf("seen was %+v", got)
		}
	})
}

func TestNothingIsLostWhileNobodyLeads(t *testing.T) {
	probing(t, func(o *others, p *Prober) {
		o.set(func() { o.lost, o.hangs["n3"] = true, 400*time.Millisecond })
		pass(5 * time.Second)
		if len(o.reports) != 0 {
			t.Fatal("a report came through")
		}
		o.set(func() { o.lost, o.hangs["n3"] = false, 0 })
		pass(2 * reportEvery)
		if got := o.sum("n3"); got.Out != 400*time.Millisecond {
			t.Errorf("seen was %+v", got)
		}
	})
}

// Each report is an entry of the log, and wakes every member.
func TestTheStepsOfATurnAreNoReasonToReport(t *testing.T) {
	probing(t, func(o *others, p *Prober) {
		for _, step := range []model.Step{model.StepProbation, model.StepClaimed, model.StepLeaving, model.StepProbation} {
			pass(often)
			p.Heed(picture(sample.Turn(sample.Rollout(), "n3", step)), true)
		}
		pass(often)
		o.mu.Lock()
		defer o.mu.Unlock()
		if len(o.reports) != 1 {
			t.Errorf("%d reports within a second, not one of what runs here: %+v", len(o.reports), o.reports)
		}
	})
}

// A member that was out is back when the upgrade fails, and answers while that is put on record.
func TestWhatComesWhileTheLastReportIsMadeIsReportedToo(t *testing.T) {
	probing(t, func(o *others, p *Prober) {
		pass(time.Second)
		o.set(func() { o.hangs["n2"], o.takes = 3*time.Second, time.Second })
		pass(2500 * time.Millisecond)
		p.Heed(picture(sample.FailedWith(model.StepFailed)), true)
		pass(5 * time.Second)
		if out := o.sum("n2").Out; out < 3*time.Second {
			t.Errorf("n2 was out for 3s, and is said to have been for %s", out)
		}
	})
}

func TestProbesEndWithTheUpgrade(t *testing.T) {
	probing(t, func(o *others, p *Prober) {
		pass(5 * time.Second)
		ended := sample.Done(sample.Rollout(), "n1", "n2", "n3")
		ended.Phase = model.PhaseFinished
		p.Heed(picture(ended), true)
		pass(limit)
		before := o.sum("n2")
		reports := len(o.reports)
		pass(time.Hour)
		if after := o.sum("n2"); after != before || before.Sent == 0 || len(o.reports) != reports {
			t.Errorf("seen was %+v, and an hour later %+v; %d reports, and then %d", before, after, reports, len(o.reports))
		}
	})
}

func TestEachMemberIsProbedByTwoOthers(t *testing.T) {
	up := sample.Rollout()
	up.Members = nil
	by := map[string]int{}
	all := []string{"a", "b", "c", "d", "e", "f"}
	for _, id := range all {
		up.Members = append(up.Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	up.Member("f").Step = model.StepExcluded
	for _, self := range all {
		for _, id := range next(up, self) {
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
		t.Error("one that is left out is probed")
	}
	up.Members = up.Members[:1]
	if got := next(up, "a"); len(got) != 0 {
		t.Errorf("a cluster of one probes %v", got)
	}
}

func TestWhenMembersAreProbed(t *testing.T) {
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
		"it rolls":                    {sample.Rollout(), true, often},
		"its window is closed":        {sample.Rollout(), false, 0},
		"it is paused":                {paused, true, 0},
		"it is paused and one is out": {held, false, often},
		"the new version is tried":    {checking, true, calm * often},
		"it has failed":               {sample.FailedWith(model.StepFailed), true, 0},
		"there are a hundred members": {many, true, often * 100 / few},
	} {
		if got := pace(c.up, c.open); got != c.want {
			t.Errorf("%s: every %s, want %s", name, got, c.want)
		}
	}
	if made := planOf(picture(many), "n1", true); made.report != reportEvery*100/few {
		t.Errorf("a hundred members report every %s", made.report)
	}
	old := picture(sample.Rollout())
	old.Cluster.Level = fsm.FirstLevel
	if made := planOf(old, "n1", true); made.every != 0 || len(made.members) != 0 {
		t.Errorf("what members cannot read yet is planned: %+v", made)
	}
}

// Whoever is down for long must not keep the others busy.
func TestAMemberThatIsDownIsAskedLessOften(t *testing.T) {
	probing(t, func(o *others, _ *Prober) {
		const many = 1 << 20
		o.set(func() { o.breaks = many })
		pass(10 * time.Second)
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
		p := New(Config{Self: sample.Members()["n1"], Cluster: &others{}, Capabilities: func() string { return "" }, Log: slog.New(slog.DiscardHandler),
			Connect: func(context.Context, model.Member) error { connects.Add(1); return nil }})
		p.Heed(picture(sample.Turn(sample.Rollout(), "n1", model.StepLeaving)), true)
		go p.Run(t.Context())
		pass(often / 2)
		early := connects.Load()
		pass(often)
		if later := connects.Load(); early != 0 || later != probers {
			t.Errorf("%d probes at the start and %d one round later, want 0 and %d", early, later, probers)
		}
	})
}

func TestProber_DefersFirstReportAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &others{}
		p := New(Config{Self: sample.Members()["n1"], Cluster: o, Connect: o.connect, Capabilities: func() string { return "" }, Log: slog.New(slog.DiscardHandler)})
		p.Heed(picture(sample.Turn(sample.Rollout(), "n1", model.StepLeaving)), true)
		go p.Run(t.Context())
		var early, later int
		pass(often / 2)
		o.set(func() { early = len(o.reports) })
		pass(often)
		o.set(func() { later = len(o.reports) })
		if early != 0 || later != 1 {
			t.Errorf("%d reports at the start and %d one round later, want 0 and 1", early, later)
		}
	})
}
