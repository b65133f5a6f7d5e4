package wiring_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// world is a cluster with the service db on each host. It has real agents, drivers and records, fake hosts,
// and synctest's clock. The test's goroutine runs the members' main loops in a fixed order. Between two calls
// of world.until, all other goroutines are blocked, so a test needs no lock.
type world struct {
	nodetest.NoRecords
	t       *testing.T
	members []*member
	woken   chan struct{}
	options model.Options

	mu        sync.Mutex // guards the fields below, and the members
	records   *fsm.Rehearsal
	picture   ledger.Picture // as of the last command
	build     model.ServiceBuild
	threshold int
	leaders   []string // the hosts whose db instance is a leader
	noQuorum  bool
	story     []event
	hooks     map[string]func()
}

// TestMain uses one thread. The goroutines of a world mostly take turns, so a second one only costs wake-ups.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	m.Run()
}

// run calls inWorld in a subtest.
func run(t *testing.T, name string, hosts int, test func(*world)) {
	t.Run(name, func(t *testing.T) { inWorld(t, hosts, test) })
}

// inWorld runs a parallel test on the hosts n1, n2 and so on. They run the image "old", and the last host is
// db's leader.
func inWorld(t *testing.T, hosts int, test func(*world)) {
	t.Parallel()
	rig.Rehearse(t, func(records *fsm.Rehearsal) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, records, hosts)
			defer w.end()
			test(w)
		})
	})
}

func newWorld(t *testing.T, records *fsm.Rehearsal, hosts int) *world {
	w := &world{t: t, records: records, woken: make(chan struct{}, 1), hooks: map[string]func(){}, threshold: 1, leaders: []string{fmt.Sprint("n", hosts)},
		options: model.Options{Deadline: 30 * time.Second, Probation: 2 * time.Second},
		build: model.ServiceBuild{Name: "db", Version: versions["new"], Image: "new", Timeout: 5 * time.Second,
			Commands: []string{"backup", "check", "drain", "hand-over", "leader", "safe-to-stop", "undrain"}}}
	w.must(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	for i := range hosts {
		w.members = append(w.members, &member{world: w, name: fmt.Sprint("n", i+1), dir: t.TempDir(), machine: machine{image: "old", pid: "p",
			installed: []string{"old"}, fails: map[string]int{}, errs: map[string]error{}, takes: map[string]time.Duration{}}})
	}
	for _, m := range w.members {
		m.boot()
		time.Sleep(37 * time.Microsecond) // so that no two monitors poll at the same instant
	}
	w.wait(0)
	return w
}

// end kills all processes, and waits for the calls that ignore their context.
func (w *world) end() {
	w.publish()
	for _, m := range w.members {
		m.current.kill()
	}
	time.Sleep(time.Hour)
	if synctest.Wait(); w.t.Failed() {
		w.t.Logf("story:\n%v", w.story)
		if up := w.upgrade(); up != nil {
			w.t.Logf("%s, waiting for %q:\n%s", up.Phase, up.Wait.Why, strings.Join(up.Transcript, "\n"))
		}
	}
}

func (w *world) lock() (unlock func()) {
	w.mu.Lock()
	return w.mu.Unlock
}

// publish makes the test's writes visible to the other goroutines, so that the race detector reports no race.
func (w *world) publish() { w.lock()() }

func (w *world) unlocked(do func()) {
	w.mu.Unlock()
	defer w.mu.Lock()
	do()
}

func (w *world) wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

func (w *world) View(read func(*fsm.View) error) error {
	defer w.lock()()
	return read(w.records.View())
}

func (w *world) apply(c fsm.Command) (err error) {
	if err = w.records.Apply(c); err == nil {
		w.picture, err = ledger.Read(w.records.View())
		w.wake()
	}
	return err
}

// must applies an operator's command, and fails the test if it is refused.
func (w *world) must(op fsm.Op, body any) {
	if err := w.apply(fsm.New(op, body)); err != nil {
		w.t.Errorf("%s: %v", op, err)
	}
}

// at sets a hook for the next event with the given name, such as "n1 drain". The hook runs under the lock.
func (w *world) at(event string, do func()) {
	w.hooks[event] = do
	w.t.Cleanup(func() {
		if w.hooks[event] != nil {
			w.t.Errorf("%q did not happen", event)
		}
	})
}

func (w *world) hook(event string) {
	if do := w.hooks[event]; do != nil {
		delete(w.hooks, event)
		do()
	}
}

// until runs the main loops until they are idle and done returns true.
func (w *world) until(done func() bool) {
	w.t.Helper()
	for range 2000 {
		acted := false
		for _, m := range w.members {
			acted = w.step(m) || acted
		}
		if synctest.Wait(); !acted && done() {
			return
		}
		if w.publish(); !acted {
			select {
			case <-w.woken:
			case <-time.After(time.Second):
			}
		}
		time.Sleep(time.Millisecond)
	}
	w.t.Fatal("the awaited state was not reached")
}

// step runs one iteration of a member's main loop, or starts its next process.
func (w *world) step(m *member) bool {
	w.publish()
	synctest.Wait()
	if m.current.life.Err() == nil {
		acted, err := m.current.pass(w.picture)
		return acted && err == nil
	}
	if time.Now().After(m.reboot) {
		m.boot()
		return true
	}
	return false
}

// wait lets at least d pass.
func (w *world) wait(d time.Duration) {
	w.t.Helper()
	end := time.Now().Add(d)
	w.until(func() bool { return !time.Now().Before(end) })
}

// finish runs the upgrade until it is completed or has failed, and no host waits to be reverted.
func (w *world) finish() {
	w.t.Helper()
	w.until(func() bool {
		up := w.upgrade()
		reverts := slices.ContainsFunc(up.Members, func(p model.Progress) bool { return p.Step == model.StepReverting })
		return up.Turn == nil && (up.Completed || up.Status() == "failed" && (!reverts || up.Back != ""))
	})
}

func (w *world) host(name string) *member {
	return w.members[slices.IndexFunc(w.members, func(m *member) bool { return m.name == name })]
}

func (w *world) upgrade() *model.Upgrade { return w.picture.Default() }

// without removes commands from the manifest.
func (w *world) without(commands ...string) {
	w.build.Commands = lists.Without(w.build.Commands, func(c string) bool { return slices.Contains(commands, c) })
}

// alterOn changes a host's probes while it runs an image.
func (m *member) alterOn(image string, alter func(*host.Probe)) {
	m.alter = func(p *host.Probe) {
		if p.Image == image && !m.stopped {
			alter(p)
		}
	}
}

func (w *world) staged() model.Upgrade {
	return model.Upgrade{ID: "u", By: "admin", From: versions["old"], Phase: model.PhaseStaged,
		Archive: model.Archive{Digest: "d", Version: w.build.Version, Service: "db", Services: []model.ServiceBuild{w.build}}}
}

func (w *world) announce() {
	w.must(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: w.staged().Archive}})
}

func (w *world) stage() {
	w.announce()
	w.must(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: w.staged()})
}

// begin stages the image "new", and starts the upgrade.
func (w *world) begin() {
	w.stage()
	w.start()
}

func (w *world) start() {
	w.must(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", By: "admin", Options: w.options, Members: w.rows(*w.upgrade())})
}

// roll runs a whole upgrade.
func (w *world) roll() {
	w.t.Helper()
	w.begin()
	w.finish()
}

// beginRestart starts a rolling restart.
func (w *world) beginRestart() {
	up := w.staged()
	up.Archive.Restart, up.Archive.Version = true, versions["old"]
	up.Archive.Services[0].Image, up.Archive.Services[0].Version = "", versions["old"]
	up.Options, up.Members = w.options, w.rows(up)
	w.must(fsm.OpServiceRestart, fsm.ServiceRestart{Upgrade: up})
}

func (w *world) rows(up model.Upgrade) []model.Progress {
	return rollout.ServiceRows(up.Archive, w.picture.Members, &up, w.options.Exclude, ledger.Stamp())
}

func (w *world) askRollback() {
	w.must(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: "u", By: "admin"})
}
