package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// soloCluster is a cluster of one leader, which applies proposals directly to its store.
type soloCluster struct {
	nodetest.NoCluster
	store *store.Store
	index uint64
	down  error // returned by Call
}

func (l *soloCluster) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	l.index++
	return l.store.Apply([]store.Entry{{Index: l.index, Term: 1, Data: c.Encode()}})[0], l.store.Fault()
}

func (l *soloCluster) Leading() bool                   { return true }
func (l *soloCluster) Voters() []string                { return []string{"1"} }
func (l *soloCluster) Unable() map[string]string       { return nil }
func (l *soloCluster) NoLeader() string                { return "" }
func (l *soloCluster) ReadIndex(context.Context) error { return nil }

func (l *soloCluster) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}
func (l *soloCluster) HandleStream(string, func(context.Context, json.RawMessage) (io.ReadCloser, int64, error)) {
}

func (l *soloCluster) Call(context.Context, string, string, any, any) error { return l.down }

// scheduledFor returns a cluster of one with a staged upgrade that is scheduled to start after wait.
func scheduledFor(t *testing.T, wait time.Duration, window string) (*Upgrader, *soloCluster) {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	l := &soloCluster{store: s}
	u := New(Config{Store: s, Process: idleProcess{}, Cluster: l})
	archive := model.Archive{Digest: "ab", Version: "1.1.0"}
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: archive}}),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Archive: archive, Phase: model.PhaseStaged}}),
		fsm.New(fsm.OpUpgradeSchedule, fsm.UpgradeSchedule{ID: "u", Note: rollout.NoteScheduled + "admin", Schedule: &model.Schedule{
			At: time.Now().Add(wait).Format(time.RFC3339Nano), By: "admin", Options: model.Options{Deadline: time.Hour, Window: window}}}),
	} {
		if a, err := l.Propose(t.Context(), c); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
	return u, l
}

// startDue runs the starter once, without a retry delay.
func startDue(t *testing.T, u *Upgrader) (acted bool, up *model.Upgrade) {
	t.Helper()
	u.starter = &control.Starter{Node: u.Node, Checker: u.Checker, Now: u.starter.Now}
	p, err := u.glance()
	if err == nil {
		acted, err = u.startDue(t.Context(), p)
	}
	if err == nil {
		p, err = u.Look()
	}
	if err != nil {
		t.Fatal(err)
	}
	return acted, p.Default()
}

func TestSchedule_RetriesRefusedStart(t *testing.T) {
	u, l := scheduledFor(t, -time.Minute, "")
	for _, reason := range []string{"n1 is down", "n1 is down", "n1 is full", "n1 is down"} {
		l.down = errors.New(reason)
		if _, up := startDue(t, u); up.Phase != model.PhaseStaged || up.Schedule == nil {
			t.Fatalf("%s: it is %s, scheduled %+v", reason, up.Phase, up.Schedule)
		}
	}
	_, up := startDue(t, u)
	if issues := rollout.ScheduleIssues(up); len(issues) != 2 || !strings.Contains(issues[0], "is down") || !strings.Contains(issues[1], "is full") {
		t.Errorf("issues %q", issues)
	}
	l.down = nil
	if acted, up := startDue(t, u); !acted || up.Phase != model.PhaseChecking || up.Schedule != nil || up.Options.Deadline != time.Hour || len(up.Members) != 1 {
		t.Errorf("after the member recovered: %+v", up)
	}
}

func TestSchedule_RetryDelay(t *testing.T) {
	u, l := scheduledFor(t, -time.Minute, "")
	l.down = errors.New("n1 is down")
	before := time.Now()
	startDue(t, u)
	u.starter.Now = func() time.Time { return before }
	l.down = nil
	p, err := u.Look()
	if err != nil {
		t.Fatal(err)
	}
	if acted, err := u.starter.StartDue(t.Context(), p, p.Default()); acted || err != nil {
		t.Errorf("tried again at once: %t, %v", acted, err)
	}
}

func TestSchedule_DroppedWhenLate(t *testing.T) {
	u, _ := scheduledFor(t, -rollout.StartGrace-time.Minute, "")
	acted, up := startDue(t, u)
	if !acted || up.Phase != model.PhaseStaged || up.Schedule != nil {
		t.Fatalf("phase %s, scheduled %+v", up.Phase, up.Schedule)
	}
	if issues := rollout.ScheduleIssues(up); len(issues) != 1 || !strings.HasPrefix(issues[0], rollout.NoteDropped) {
		t.Errorf("issues %q", issues)
	}
	if acted, _ := startDue(t, u); acted {
		t.Error("it acts again")
	}
}

func TestSchedule_WithWindowIsNotDroppedAsLate(t *testing.T) {
	u, l := scheduledFor(t, -24*time.Hour, "00:00-24:00")
	l.down = errors.New("n1 is down")
	if _, up := startDue(t, u); up.Schedule == nil {
		t.Fatal("it was dropped")
	}
	l.down = nil
	if _, up := startDue(t, u); up.Phase != model.PhaseChecking {
		t.Errorf("phase %s", up.Phase)
	}
}

func TestSchedule_EarlyAndCancelled(t *testing.T) {
	u, _ := scheduledFor(t, time.Hour, "")
	if acted, up := startDue(t, u); acted || up.Phase != model.PhaseStaged {
		t.Errorf("an hour early: %t, %s", acted, up.Phase)
	}
	if err := u.Control.Cancel(t.Context(), "admin"); err != nil {
		t.Fatal(err)
	}
	if acted, up := startDue(t, u); acted || up.Schedule != nil {
		t.Errorf("cancelled: %t, %+v", acted, up.Schedule)
	}
	if err := u.Control.Cancel(t.Context(), "admin"); model.KindOf(err) != model.NotFound {
		t.Errorf("cancelled twice: %v", err)
	}
	if err := u.Control.Start(t.Context(), []byte(`{"at":"`+time.Now().Add(time.Hour).Format(time.RFC3339)+`"}`), "admin"); err != nil {
		t.Fatal(err)
	}
	if acted, up := startDue(t, u); acted || up.Phase != model.PhaseStaged || up.Schedule == nil {
		t.Errorf("scheduled again: %t, %s, %+v", acted, up.Phase, up.Schedule)
	}
	if err := u.Control.Start(t.Context(), nil, "admin"); err != nil { // an immediate start replaces the schedule
		t.Fatal(err)
	}
	if _, up := startDue(t, u); up.Phase != model.PhaseChecking || up.Schedule != nil {
		t.Errorf("started: %s, %+v", up.Phase, up.Schedule)
	}
	if err := u.Control.Cancel(t.Context(), "admin"); model.KindOf(err) != model.Conflict {
		t.Errorf("cancelled while running: %v", err)
	}
}

func TestSchedule_WaitsForWindow(t *testing.T) {
	u, _ := scheduledFor(t, time.Hour, "")
	window := laterToday()
	if err := u.Control.Start(t.Context(), []byte(`{"window":"`+window+`"}`), "admin"); err != nil {
		t.Fatal(err)
	}
	acted, up := startDue(t, u)
	if acted || up.Phase != model.PhaseStaged || up.Schedule == nil || up.Schedule.At != "" || up.Schedule.Options.Window != window {
		t.Errorf("%t, %s, %+v", acted, up.Phase, up.Schedule)
	}
}

// laterToday returns a window that is closed now and opens in about two hours.
func laterToday() string {
	opens := time.Now().UTC().Add(150 * time.Minute).Truncate(time.Hour)
	return opens.Format("15:04") + "-" + opens.Add(time.Hour).Format("15:04")
}

func TestWindow_ClosedNotedOnce(t *testing.T) {
	u, l := scheduledFor(t, -time.Minute, "")
	_, up := startDue(t, u)
	window := laterToday()
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: up.ID, From: model.PhaseChecking, To: model.PhaseFailed}),
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: up.ID, Options: model.Options{Window: window}, Members: up.Members}),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: up.ID, From: model.PhaseChecking, To: model.PhaseRolling}),
	} {
		if a, err := l.Propose(t.Context(), c); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
	acted, up := startDue(t, u)
	last := up.Transcript[len(up.Transcript)-1]
	if !acted || !strings.Contains(last, rollout.NoteWindow+"the window "+window+" opens at ") {
		t.Errorf("last transcript line: %q", last)
	}
	if acted, _ := startDue(t, u); acted {
		t.Error("noted twice")
	}
}

func TestGlance_OmitsTranscript(t *testing.T) {
	u, _ := scheduledFor(t, time.Hour, "")
	if p, err := u.glance(); err != nil || p.Default().Schedule == nil || len(p.Default().Transcript) > 0 {
		t.Errorf("%+v, %v", p.Default(), err)
	}
}
