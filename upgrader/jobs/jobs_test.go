package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// ledger is one store that all members of a test share. The test chooses the leader.
type ledger struct {
	t     *testing.T
	store *store.Store

	mu          sync.Mutex // guards the fields below
	index       uint64
	leader      string
	changed     chan struct{}
	beforeApply func(c fsm.Command) // if set, called before a member's command is applied
}

func newLedger(t *testing.T) *ledger {
	s, err := store.Open(t.TempDir(), store.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	l := &ledger{t: t, store: s, changed: make(chan struct{})}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	l.must(fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}))
	return l
}

func (l *ledger) must(c fsm.Command) {
	l.t.Helper()
	a, err := l.propose(c)
	if err == nil {
		err = a.Err()
	}
	if err != nil {
		l.t.Fatalf("%s: %v", c.Op, err)
	}
}

func (l *ledger) propose(c fsm.Command) (fsm.Answer, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index++
	return l.store.Apply([]store.Entry{{Index: l.index, Term: 1, Data: c.Encode()}})[0], nil
}

func (l *ledger) lead(member string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leader = member
	close(l.changed)
	l.changed = make(chan struct{})
}

// member is one member's Cluster.
type member struct {
	nodetest.NoCluster
	*ledger
	name string
}

func (m member) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	if m.beforeApply != nil {
		m.beforeApply(c)
	}
	return m.propose(c)
}

func (m member) ReadIndex(context.Context) error { return nil }

func (m member) Leading() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leader == m.name
}

func (m member) Leadership() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// runner runs the named member's Runner until the test ends.
func (l *ledger) runner(name string, actions map[string]Action) *Runner {
	return l.runnerOf(Config{Actions: actions, Carried: noMigrations}, name)
}

// noMigrations is a Config.Carried that knows no migration.
func noMigrations(string) (c fsm.JobMigrate, known bool, err error) { return c, false, nil }

func (l *ledger) runnerOf(c Config, name string) *Runner {
	c.Node = &node.Node{Store: l.store, Cluster: member{ledger: l, name: name}, Log: slog.New(slog.DiscardHandler),
		Self: model.Member{ID: name, Name: name, Boot: name + "-boot"}}
	c.Backoff = func(int) time.Duration { return time.Millisecond }
	r := New(c)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := r.Run(ctx); !errors.Is(err, context.Canceled) {
			l.t.Errorf("run: %v", err)
		}
	}()
	l.t.Cleanup(func() {
		cancel()
		<-done
	})
	return r
}

// until waits until a job satisfies f.
func (l *ledger) until(r *Runner, id, what string, f func(model.Job) bool) model.Job {
	l.t.Helper()
	limit := time.After(5 * time.Minute)
	for {
		changed := l.store.Changed()
		j, err := r.Job(id)
		if err != nil {
			l.t.Fatal(err)
		}
		if f(j) {
			return j
		}
		select {
		case <-changed:
		case <-limit:
			l.t.Fatalf("wait for %s: it is %+v", what, j)
		}
	}
}

// await waits for a channel to be closed.
func await(t *testing.T, what string, closed <-chan struct{}) {
	t.Helper()
	select {
	case <-closed:
	case <-time.After(5 * time.Minute):
		t.Fatalf("waited for %s", what)
	}
}

func is(s model.JobState) func(model.Job) bool {
	return func(j model.Job) bool { return j.State == s }
}

func (l *ledger) trigger(r *Runner, action string) model.Job {
	l.t.Helper()
	j, _, err := r.Trigger(context.Background(), action, "admin", "")
	if err != nil {
		l.t.Fatal(err)
	}
	return j
}

func TestJob_SucceedsOnThirdAttempt(t *testing.T) {
	l := newLedger(t)
	l.lead("n1")
	var tries atomic.Int32
	r := l.runner("n1", map[string]Action{"a": func(_ context.Context, a *Attempt) error {
		a.Log("try %d", tries.Add(1))
		if tries.Load() < model.JobTries {
			return errors.New("not yet")
		}
		return nil
	}})
	j := l.until(r, l.trigger(r, "a").ID, "the job", is(model.JobDone))
	if tries.Load() != model.JobTries || j.Attempts != model.JobTries-1 || j.Error != "" {
		t.Errorf("%d attempts were made, and the job is %+v", tries.Load(), j)
	}
	for n := range model.JobTries {
		if want := fmt.Sprintf("try %d", n+1); !strings.Contains(strings.Join(j.Log, "\n"), want) {
			t.Errorf("%q is not in the log %q", want, j.Log)
		}
	}
}

// The error appears in tables and transcripts, so it is one line. The log has the full text.
func TestJob_ErrorIsOneLine(t *testing.T) {
	l := newLedger(t)
	l.lead("n1")
	r := l.runner("n1", map[string]Action{"a": func(context.Context, *Attempt) error { return errors.New("it broke:\n\tat line 3\n") }})
	j := l.until(r, l.trigger(r, "a").ID, "the job to fail", is(model.JobFailed))
	if j.Error != "it broke: at line 3" || !strings.Contains(strings.Join(j.Log, "\n"), "it broke:\n\tat line 3") {
		t.Errorf("%q, and the log is %q", j.Error, j.Log)
	}
}

func TestJob_FailsAfterThreeAttempts(t *testing.T) {
	l := newLedger(t)
	l.lead("n1")
	var tries atomic.Int32
	r := l.runner("n1", map[string]Action{"a": func(ctx context.Context, a *Attempt) error {
		n := tries.Add(1)
		if err := a.Save(ctx, int64(n), 9, strconv.Itoa(int(n))); err != nil {
			return err
		}
		if n <= model.JobTries {
			panic("broken")
		}
		return nil
	}})
	id := l.trigger(r, "a").ID
	j := l.until(r, id, "the job to fail", is(model.JobFailed))
	if tries.Load() != model.JobTries || j.Error != "it panicked: broken" {
		t.Errorf("%d attempts were made, and the job is %+v", tries.Load(), j)
	}
	again, made, err := r.Trigger(context.Background(), "a", "admin", "")
	if err != nil || made || again.ID != id {
		t.Errorf("after a manual trigger: %+v (made: %t): %v", again, made, err)
	}
	j = l.until(r, id, "the job", is(model.JobDone))
	if j.Checkpoint != "4" || !strings.Contains(strings.Join(j.Log, "\n"), "continues from checkpoint 3") {
		t.Errorf("the job is %+v", j)
	}
}

// The old runner may save progress between the new runner's read and its take (S29).
func TestJob_KeepsLateSaveOfOldRunner(t *testing.T) {
	l := newLedger(t)
	const id = "one"
	l.must(fsm.New(fsm.OpJobMake, fsm.JobMake{ID: id, Action: "a", By: "admin"}))
	l.must(fsm.New(fsm.OpJobTake, fsm.JobTake{ID: id, Runner: "n1", Boot: "n1-boot"}))
	l.must(fsm.New(fsm.OpJobProgress, fsm.JobProgress{ID: id, Epoch: 1, Done: 1, Total: 9, Checkpoint: "1"}))
	l.beforeApply = func(c fsm.Command) {
		if c.Op == fsm.OpJobTake {
			l.must(fsm.New(fsm.OpJobProgress, fsm.JobProgress{ID: id, Epoch: 1, Done: 2, Total: 9, Checkpoint: "2"}))
		}
	}
	went := make(chan string, 1)
	r := l.runner("n2", map[string]Action{"a": func(_ context.Context, a *Attempt) error {
		went <- a.Checkpoint()
		return nil
	}})
	l.lead("n2")
	if j := l.until(r, id, "the job", is(model.JobDone)); j.Done != 2 {
		t.Errorf("the job is %+v", j)
	}
	if at := <-went; at != "2" {
		t.Errorf("continued from %q", at)
	}
}

// Covers rule S29 of docs/dev/protocol.md.
func TestJob_OldRunnerRefused(t *testing.T) {
	const items = 50
	l := newLedger(t)
	l.lead("n1")
	var counted [items]atomic.Int32
	half, free := make(chan struct{}), make(chan struct{})
	stale := make(chan error, 1)
	work := func(pause bool) Action {
		return func(ctx context.Context, a *Attempt) error {
			at, _ := strconv.Atoi(a.Checkpoint())
			for ; at < items; at++ {
				if pause && at == items/2 {
					close(half)
					<-free // it ignores ctx, so only the record can stop it
					stale <- a.Save(context.WithoutCancel(ctx), items, items, strconv.Itoa(items))
					return nil
				}
				counted[at].Add(1)
				if err := a.Save(ctx, int64(at+1), items, strconv.Itoa(at+1)); err != nil {
					return err
				}
			}
			return nil
		}
	}
	r := l.runner("n1", map[string]Action{"a": work(true)})
	l.runner("n2", map[string]Action{"a": work(false)})
	id := l.trigger(r, "a").ID
	await(t, "the first half", half)
	l.lead("n2")
	j := l.until(r, id, "the job", is(model.JobDone))
	close(free)
	if err := <-stale; !errors.Is(err, ErrStale) {
		t.Errorf("the old runner saved: %v", err)
	}
	if j.Runner != "n2" || j.Epoch != 2 || j.Attempts != 0 {
		t.Errorf("the job is %+v", j)
	}
	for n := range counted {
		if times := counted[n].Load(); times != 1 {
			t.Errorf("item %d was done %d times", n, times)
		}
	}
}

func TestCancel_StopsJob(t *testing.T) {
	l := newLedger(t)
	l.lead("n1")
	began, ended := make(chan struct{}), make(chan struct{})
	r := l.runner("n1", map[string]Action{"a": func(ctx context.Context, _ *Attempt) error {
		close(began)
		<-ctx.Done()
		close(ended)
		return ctx.Err()
	}})
	id := l.trigger(r, "a").ID
	await(t, "the job to begin", began)
	if _, _, err := r.Trigger(context.Background(), "a", "admin", ""); model.KindOf(err) != model.Conflict {
		t.Errorf("triggered while it runs: %v", err)
	}
	j, err := r.Cancel(context.Background(), id, "admin")
	if err != nil || j.State != model.JobCanceled {
		t.Errorf("after Cancel: %+v: %v", j, err)
	}
	await(t, "the job to end", ended)
	if _, err := r.Cancel(context.Background(), id, "admin"); model.KindOf(err) != model.Conflict {
		t.Errorf("canceled twice: %v", err)
	}
	if j := l.until(r, id, "the job", func(model.Job) bool { return true }); j.State != model.JobCanceled || j.Attempts != 0 {
		t.Errorf("the job is %+v", j)
	}
}

func TestTrigger_UnknownAction(t *testing.T) {
	l := newLedger(t)
	r := New(Config{Node: &node.Node{Store: l.store, Cluster: member{ledger: l, name: "n1"}, Records: l.store}, Actions: map[string]Action{"b": nil, "a": nil}, Carried: noMigrations})
	_, _, err := r.Trigger(context.Background(), "c", "admin", "")
	if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), `unknown action "c"; valid actions are a, b`) {
		t.Errorf("%v", err)
	}
	if _, err := r.Job("none"); model.KindOf(err) != model.NotFound {
		t.Errorf("%v", err)
	}
}

// staged stages an upgrade whose package has the migration "m".
func (l *ledger) staged() {
	archive := model.Archive{Digest: "d", Version: "1.1.0", Migrations: []model.Migration{{Name: "m", Phase: model.Migrate, Images: map[string]string{}}}}
	l.must(fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: archive}}))
	l.must(fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Archive: archive, Phase: model.PhaseStaged}}))
}

func TestMigration_PauseAndPace(t *testing.T) {
	l := newLedger(t)
	l.staged()
	l.lead("n1")
	ctx, free := context.Background(), make(chan struct{})
	r := l.runnerOf(Config{
		Migrate: func(context.Context, *Attempt) error { <-free; return nil },
		Carried: func(action string) (c fsm.JobMigrate, known bool, err error) {
			return fsm.JobMigrate{Upgrade: "u", Action: action, Rate: 100}, action == "m", nil
		},
	}, "n1")
	if _, _, err := r.Trigger(ctx, "other", "admin", ""); model.KindOf(err) != model.Refused {
		t.Errorf("an unknown action: %v", err)
	}
	j := l.trigger(r, "m")
	if j.By != "admin" || j.Migration == nil || j.Migration.Rate != 100 {
		t.Errorf("the job is %+v", j)
	}
	if _, err := r.Pause(ctx, j.ID, "admin"); err != nil {
		t.Fatal(err)
	}
	if j, err := r.Pace(ctx, j.ID, "admin", 500); err != nil || j.Migration.Paused != "admin" || j.Migration.Rate != 500 {
		t.Errorf("the job is %+v: %v", j.Migration, err)
	}
	if j, err := r.Resume(ctx, j.ID, "admin"); err != nil || j.Migration.Paused != "" || j.Migration.Rate != 500 {
		t.Errorf("the job is %+v: %v", j.Migration, err)
	}
	if _, err := r.Pace(ctx, j.ID, "admin", -1); model.KindOf(err) != model.Malformed {
		t.Errorf("a rate below 0: %v", err)
	}
	if _, err := r.Cancel(ctx, j.ID, "admin"); model.KindOf(err) != model.Conflict {
		t.Errorf("a migration that the upgrade needs was canceled: %v", err)
	}
	close(free)
	l.until(r, j.ID, "the migration", is(model.JobDone))
	if _, err := r.Pause(ctx, j.ID, "admin"); model.KindOf(err) != model.Conflict {
		t.Errorf("pausing an ended job: %v", err)
	}
}

// Only one job per name can exist. A failed job of the previous upgrade therefore blocks the next package's
// migration of the same name until it is canceled.
func TestCancel_UnblocksMigrationOfSameName(t *testing.T) {
	l := newLedger(t)
	l.lead("n1")
	r := l.runnerOf(Config{Migrate: func(context.Context, *Attempt) error { return errors.New("broken") }}, "n1")
	var old model.Job
	for _, id := range []string{"before", "next"} {
		archive := model.Archive{Digest: id, Version: "1.1.0", Migrations: []model.Migration{{Name: "m", Phase: model.Task}}}
		l.must(fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: id, Archive: archive}}))
		l.must(fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: id, Upgrade: model.Upgrade{ID: id, Archive: archive, Phase: model.PhaseStaged}}))
		if id == "next" {
			if _, err := r.Cancel(t.Context(), old.ID, "admin"); model.KindOf(err) != model.Conflict {
				t.Errorf("canceled while it would run again: %v", err)
			}
		}
		l.must(fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id}))
		l.must(fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseFinished}))
		l.must(fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: id, Version: archive.Version}))
		if id == "next" {
			if j, err := r.Cancel(t.Context(), old.ID, "admin"); err != nil || j.State != model.JobCanceled {
				t.Errorf("state %s: %v", j.State, err)
			}
		}
		l.must(fsm.New(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: id, Action: "m"}))
		all, err := r.Jobs()
		if err != nil {
			t.Fatal(err)
		}
		old = l.until(r, all[0].ID, "the migration to fail", is(model.JobFailed))
	}
}
