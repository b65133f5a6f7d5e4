package receipt

import (
	"context"
	"crypto"
	"crypto/x509"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// soloCluster is a cluster of one, which applies proposals directly to its store.
type soloCluster struct {
	nodetest.NoCluster
	t       *testing.T
	store   *store.Store
	index   uint64
	ca, key []byte
	asked   int // calls that collect probe results
	follows bool
}

func (l *soloCluster) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	l.index++
	return l.store.Apply([]store.Entry{{Index: l.index, Term: 1, Data: c.Encode()}})[0], l.store.Fault()
}

func (l *soloCluster) Call(context.Context, string, string, any, any) error { l.asked++; return nil }
func (l *soloCluster) Leading() bool                                        { return !l.follows }
func (l *soloCluster) Leadership() <-chan struct{}                          { return nil }
func (l *soloCluster) Purposed(purpose string) (crypto.Signer, []*x509.Certificate, error) {
	return pki.Purposed(l.ca, l.key, purpose, time.Now())
}

func (l *soloCluster) must(commands ...fsm.Command) {
	l.t.Helper()
	for _, c := range commands {
		if a, err := l.Propose(l.t.Context(), c); err != nil || a.Err() != nil {
			l.t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
}

// receipts returns the verified receipts of the given runs.
func (l *soloCluster) receipts(runs ...string) (all []model.Receipt) {
	l.t.Helper()
	err := l.store.View(func(v *fsm.View) error {
		for _, run := range runs {
			one, err := fsm.Past{View: v}.Receipt(run)
			if err != nil {
				return err
			}
			r, err := export.VerifyReceipt(one.Receipt, l.ca)
			if err != nil {
				return err
			}
			all = append(all, r)
		}
		return nil
	})
	if err != nil {
		l.t.Fatal(err)
	}
	return all
}

// startedUpgrade returns a cluster of one with the upgrade "u", started by admin and probed.
func startedUpgrade(t *testing.T) (*Maker, *soloCluster) {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l := &soloCluster{t: t, store: s}
	if l.ca, l.key, err = pki.NewCA("c"); err != nil {
		t.Fatal(err)
	}
	archive := model.Archive{Digest: "ab", Version: "1.1.0", Images: map[string]string{"linux/amd64": "sha256:new"}}
	l.must(
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1", Version: "1.1.0", Image: "sha256:new", Platform: "linux/amd64"}}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: archive}}),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", From: "1.0.0", Archive: archive, Phase: model.PhaseStaged, By: "eve"}}),
	)
	l.start(model.Options{})
	return &Maker{Node: &node.Node{Self: model.Member{ID: "1", Name: "n1"}, Records: s, Cluster: l}}, l
}

// start starts the upgrade and records probes of its member.
func (l *soloCluster) start(o model.Options) {
	l.t.Helper()
	plan := []model.Progress{{ID: "1", Step: model.StepDone, From: "1.0.0", Image: "sha256:old"}}
	begin := fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Options: o, Members: plan, Note: "started by admin"})
	l.must(begin.GivenBy(model.Actor{By: "admin", From: "192.0.2.7", Through: "n1"}, fsm.Level))
	u, err := l.upgrade()
	if err != nil {
		l.t.Fatal(err)
	}
	for _, e := range []model.Executable{{Version: "1.0.0"}, {Version: "1.1.0"}} {
		l.must(fsm.New(fsm.OpUpgradeProbed, fsm.UpgradeProbed{ID: "u", Run: u.Runs, Member: "1", Runs: e,
			Seen: map[string]model.Probes{"1": {Sent: 5, Failed: 1, Out: 312 * time.Millisecond, Stall: time.Second}}}))
	}
}

func (l *soloCluster) upgrade() (u *model.Upgrade, err error) {
	err = l.store.View(func(v *fsm.View) error {
		u, err = v.Upgrade()
		return err
	})
	return u, err
}

// settle advances the time until the outcome is stable, and returns the number of receipts.
func (l *soloCluster) settle(m *Maker) (number int) {
	l.t.Helper()
	now := time.Now()
	for range 4 {
		now = now.Add(settleDelay)
		if _, err := m.Attend(l.t.Context(), now); err != nil {
			l.t.Fatal(err)
		}
	}
	err := l.store.View(func(v *fsm.View) error {
		last, _, err := fsm.Past{View: v}.LastReceipt()
		number = last.Number
		return err
	})
	if err != nil {
		l.t.Fatal(err)
	}
	return number
}

func move(from, to model.Phase) fsm.Command {
	return fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: from, To: to, Final: "its end"})
}

func TestReceipt_PerOutcome(t *testing.T) {
	m, l := startedUpgrade(t)
	if n := l.settle(m); n != 0 {
		t.Fatalf("it has %d receipts, and is in progress", n)
	}
	l.must(move(model.PhaseChecking, model.PhaseFailed))
	if n := l.settle(m); n != 1 || l.asked == 0 {
		t.Fatalf("there are %d receipts when it has failed, and %d members were asked", n, l.asked)
	}
	l.start(model.Options{Force: true})
	l.must(move(model.PhaseChecking, model.PhaseFinished))
	if n := l.settle(m); n != 2 {
		t.Fatalf("there are %d receipts when it waits for its completion", n)
	}
	l.must(fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: "u", Version: "1.1.0"}))
	if n := l.settle(m); n != 3 {
		t.Fatalf("there are %d receipts when it is completed", n)
	}

	all := l.receipts("u", "u-2")
	failed, completed := all[0], all[1]
	if failed.Outcome != model.OutcomeFailed || failed.Number != 1 || failed.Previous != "" || failed.Final != "its end" {
		t.Errorf("the first run has %+v", failed)
	}
	if completed.Outcome != model.OutcomeCompleted || completed.Number != 3 || completed.Previous == "" || !completed.Completed {
		t.Errorf("the second run has %+v", completed)
	}
	if by := completed.Approved; by.By != "admin" || by.From != "192.0.2.7" || by.Index == 0 || completed.StagedBy != "eve" {
		t.Errorf("approved by %+v, staged by %s", by, completed.StagedBy)
	}
	if failed.Forced || !completed.Forced {
		t.Errorf("forced: first run %t, second run %t; want false, true", failed.Forced, completed.Forced)
	}
	want := []model.ReceiptMember{{ID: "1", Name: "n1", Step: model.StepDone, Ran: []model.Executable{{Version: "1.0.0"}, {Version: "1.1.0"}},
		Out: "312ms", Stall: "1s", Probes: 10, Failed: 2}}
	if diff := cmp.Diff(want, completed.Members); diff != "" {
		t.Error(diff)
	}
}

func TestReceipt_StoppedUpgrade(t *testing.T) {
	m, l := startedUpgrade(t)
	l.must(fsm.New(fsm.OpUpgradeAbort, fsm.UpgradeAbort{ID: "u", By: "admin"}), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"}))
	if n := l.settle(m); n != 1 {
		t.Fatalf("there are %d receipts", n)
	}
	if r := l.receipts("u")[0]; r.Outcome != model.OutcomeStopped || r.AskedBy != "admin" {
		t.Errorf("got %+v", r)
	}
}

func TestReceipt_LeaderOnly(t *testing.T) {
	m, l := startedUpgrade(t)
	l.must(move(model.PhaseChecking, model.PhaseFailed))
	l.follows = true
	if n := l.settle(m); n != 0 {
		t.Errorf("a follower issued %d receipts", n)
	}
}

func TestReceipt_MemberNeverRestarted(t *testing.T) {
	row := model.Progress{ID: "1", Step: model.StepWaiting}
	u := model.Upgrade{Members: []model.Progress{row}, Impact: []model.Impact{{Member: "1", Ran: []model.Executable{{Version: "1.0.0"}},
		Probes: model.Probes{Sent: 5, Out: 40 * time.Millisecond, Stall: time.Second}}}}
	if m := memberOf(u, row, "n1"); m.Out != "0s" || m.Stall != "1s" {
		t.Errorf("the receipt says %+v", m)
	}
}

// The history keeps twenty runs, so receipts that came one after another would miss some of a burst.
func TestReceipt_RunsThatEndTogether(t *testing.T) {
	m, l := startedUpgrade(t)
	l.must(move(model.PhaseChecking, model.PhaseFinished), fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: "u", Version: "1.1.0"}))
	before := l.settle(m)
	const runs = 15
	for i := range runs {
		id := fmt.Sprint("patch-", i)
		up := model.Upgrade{ID: id, Phase: model.PhaseStaged, Archive: model.Archive{Digest: id, Hosts: &model.HostRun{Patch: true}},
			Members: []model.Progress{{ID: "1", Step: model.StepWaiting}}}
		l.must(fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: up}),
			fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseRolling}),
			fsm.New(fsm.OpUpgradeSkip, fsm.UpgradeMember{ID: id, Member: "1"}),
			fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseRolling, To: model.PhaseFinished}),
			fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: id}))
	}
	if made := l.settle(m) - before; made != runs {
		t.Errorf("%d receipts for %d runs", made, runs)
	}
}
