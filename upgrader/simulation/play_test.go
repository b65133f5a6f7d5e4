package simulation

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	stallLimit = 10 * time.Second // how long the operator waits before acting on a stalled run
	runLimit   = 15 * time.Minute
)

// TestMain avoids the main costs: garbage collections of a tiny heap, syncs of the agents' journals, and wake-ups of a
// second thread, which gains nothing because the goroutines take turns.
func TestMain(m *testing.M) {
	debug.SetGCPercent(1600)
	runtime.GOMAXPROCS(1)
	if dir, err := os.MkdirTemp("/dev/shm", "theseus-simulation-"); err == nil {
		defer os.RemoveAll(dir)
		os.Setenv("TMPDIR", dir)
	}
	m.Run()
}

// simulate plays the scenario of a seed, and returns its trace.
func simulate(t *testing.T, first kind, seed int) []string {
	rng := rand.New(rand.NewPCG(uint64(seed), uint64(slices.Index(allKinds, first))))
	w := newWorld(t, drawScenario(rng, first), rng)
	for _, m := range w.members[:len(w.members)-w.bare] {
		for i, b := range w.builds(0) {
			m.instances = append(m.instances, &instance{host: m, service: i, image: b.Image, installed: []string{b.Image}})
		}
	}
	err := w.run(t, func() {
		for i, r := range w.runs {
			w.play(i+1, r)
		}
	})
	if err != nil {
		t.Error(err)
	}
	return w.trace
}

func newWorld(t *testing.T, s scenario, rng *rand.Rand) *world {
	w := &world{scenario: s, rng: rng, clock: clock{taken: map[int64]ticket{}}, flaws: map[string]flaw{}}
	w.needs = newNeedsJudge(t, w)
	for i := range w.voters + w.observers {
		w.members = append(w.members, &member{id: fmt.Sprint("n", i+1), index: i, dir: t.TempDir(), image: imageOf("theseusd", "1.0.0"),
			machine: machine{reboots: map[string]int{}, frozen: map[string]simulationPatch{}}})
	}
	return w
}

// run plays a story, and returns the first broken invariant.
func (w *world) run(t *testing.T, story func()) error {
	rig.Rehearse(t, func(r *fsm.Rehearsal) {
		w.records = r
		synctest.Test(t, func(*testing.T) { w.playAll(story) })
	})
	return w.failure
}

// playAll starts the members, and plays a story. It holds the world's lock, except inside calls of unlocked.
func (w *world) playAll(story func()) {
	defer w.lock()()
	w.noteScenario()
	w.initCluster()
	for range 8 {
		w.wait()
	}
	story()
	for _, m := range w.members {
		w.stop(m, 0)
	}
	w.unlocked(func() { time.Sleep(time.Minute) }) // for the goroutines to end
}

func (w *world) initCluster() {
	cluster := model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}
	w.must(fsm.OpClusterInit, fsm.ClusterInit{Cluster: cluster, Admin: model.User{Name: admin}})
}

func (w *world) unlocked(do func()) {
	w.mu.Unlock()
	defer w.mu.Lock()
	do()
}

func (w *world) must(op fsm.Op, body any) {
	if err := w.apply(admin, fsm.New(op, body)); err != nil {
		w.fail("%s: %v", op, err)
	}
}

// wait lets one tick pass.
func (w *world) wait() {
	w.unlocked(func() { time.Sleep(untilTick(0)) })
	w.step()
}

// play takes one run to its end.
func (w *world) play(number int, r run) {
	if w.failure != nil {
		return
	}
	w.current = r
	w.noteRun(r)
	o, victim := &operator{world: w, number: number, began: time.Now()}, w.members[r.victim]
	o.accepted = o.begin()
	moved, lines, fired := time.Now(), len(w.trace), len(w.trace)
	for events := r.events; w.failure == nil; w.wait() {
		if len(events) > 0 && w.due(events[0], len(w.trace)-fired) {
			o.inject(events[0].name)
			events, fired = events[1:], len(w.trace)
		}
		if len(w.trace) > lines {
			moved, lines = time.Now(), len(w.trace)
		}
		still := time.Since(moved)
		if r.kind.ofHosts() && still > silenceLimit && w.leader != nil {
			w.checkExplained()
		}
		switch settled := w.over() && still > lag; {
		case time.Since(o.began) > runLimit:
			w.fail("the run does not end")
		case time.Until(victim.returns) > runLimit && (settled && number == len(w.runs) || o.decisions > 5):
			victim.returns = time.Now()
		case settled && w.allUp():
			w.note("end", o.outcome())
			w.checkEnd(o)
			return
		case still > 3*time.Minute && w.knownStall():
			w.note("stalled")
			o.unstage()
		case !w.over() && still > stallLimit:
			o.decide()
		}
	}
}

func (w *world) due(e event, lines int) bool {
	switch up := w.Default(); {
	case e.at == anyMoment:
		return lines >= e.after && !w.over()
	case e.at == whileDraining:
		m := w.outHost()
		return m != nil && slices.ContainsFunc(m.instances, func(in *instance) bool { return in.drained })
	case e.at == whileInstalling:
		return slices.ContainsFunc(w.members, func(m *member) bool { return !m.patch.ends.IsZero() })
	case e.at >= beforeUndo:
		return slices.ContainsFunc(w.members, func(m *member) bool { return m.undoMoment() == e.at })
	case up == nil:
		return false
	case e.at == beforeSwap:
		return up.Turn != nil && rollout.TurnOf(up).Step == model.StepLeaving
	case e.at == afterTurns:
		return up.Phase == model.PhaseFinished || up.Phase == model.PhaseReverting || rollout.HeldAtPoint(up)
	default:
		return up.Completed
	}
}

func (w *world) over() bool {
	up, job := w.record(), w.lastRestart()
	return (up == nil || up.Completed && up.Turn == nil) && !jobs.Active(&job) && w.OldestMaintenance() == nil
}

// allUp reports whether all members are running, except those that are permanently absent.
func (w *world) allUp() bool {
	return w.leader != nil && !slices.ContainsFunc(w.members, func(m *member) bool {
		return m.process == nil && time.Until(m.returns) < runLimit
	})
}
