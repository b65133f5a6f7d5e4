package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// world is a cluster whose members share one copy of the records.
type world struct {
	scenario
	clock clock
	rng   *rand.Rand // for the test's goroutine only

	mu      sync.Mutex // guards the fields below, and all members and instances
	records *fsm.Rehearsal
	state
	applied       uint64
	members       []*member
	leader        *member
	flaws         map[string]flaw // by image
	current       run
	lastToRestart *member // the leader at the start of a rolling restart
	trace         []string
	failure       error // the first broken invariant

	// In an estate, budget is how many hosts each cluster can spare; otherwise it is 0.
	budget int
	runIDs []string

	dataWorld
	outageWorld
	resultWorld
	teamsWorld
	needs *needsJudge

	// Only a year has these.
	archive map[string][]*simulationRelease // by binary
	judge   *judge
}

// state is the content of the records.
type state struct {
	ledger.Picture
	jobs []model.Job
}

// record returns the default run, or else the release. It may be nil.
func (s state) record() *model.Upgrade { return s.OrRelease(s.Default()) }

// job returns the current migration job of that run, or nil.
func (s state) job() *model.Job { return s.JobOf(s.record()) }

// member is the part of a member that outlasts its processes.
type member struct {
	id, dir   string
	index     int
	instances []*instance
	machine
	packageState

	process *process // nil while it is down
	boots   int
	left    time.Time // when it went down
	returns time.Time
	planned bool // it is down for its turn

	image    string // of the binary on disk
	previous string // the image before its last swap
	armed    model.Verdict
	verdict  *model.Verdict

	restored      bool // from a snapshot, in the current run
	misconfigured bool
	restartedIn   uint64 // the number of the last job that restarted it
}

func (w *world) lock() (unlock func()) {
	w.mu.Lock()
	return w.mu.Unlock
}

func (w *world) fail(format string, args ...any) {
	if w.failure == nil {
		w.failure = fmt.Errorf(format, args...)
		w.note("FAILED")
	}
}

func (w *world) member(id string) *member {
	return w.members[slices.IndexFunc(w.members, func(m *member) bool { return m.id == id })]
}

func (w *world) votes(m *member) bool { return m.index < w.voters }

// votersUp returns the running voters, except the given member.
func (w *world) votersUp(but *member) []*member {
	return lists.Without(w.members[:w.voters], func(m *member) bool { return m.process == nil || m.cutOff || m == but })
}

func (w *world) majority(n int) bool { return n > w.voters/2 }

// apply commits a command, and traces and checks its result.
func (w *world) apply(by string, c fsm.Command) error {
	before := w.state
	refusal := w.records.Apply(c)
	if refusal != nil && !errors.Is(refusal, fsm.ErrConflict) {
		w.fail("%s proposed %s: %v", by, c.Op, refusal)
	}
	w.applied++
	var errs [2]error
	w.Picture, errs[0] = ledger.Read(w.records.View())
	w.jobs, errs[1] = w.records.View().Jobs()
	if err := errors.Join(errs[:]...); err != nil {
		w.fail("read the records: %v", err)
	}
	w.checkResults(c.Op, before)
	if w.budget > 0 {
		w.noteEstateCommand(by, c.Op, before, refusal)
		w.checkEstateCommand(before)
		w.checkTeamsCommand(before)
		return refusal
	}
	w.noteCommand(by, c.Op, before, refusal)
	w.checkCommand(before)
	w.checkStressed(by, c.Op, before, refusal)
	w.checkHostCommand(by, c.Op, before)
	return refusal
}

// step starts the members that are due, and holds the elections of the cluster and its services.
func (w *world) step() {
	for _, m := range w.members {
		if m.process == nil && !time.Now().Before(m.returns) {
			w.boot(m)
		}
		w.stepMachine(m)
		w.stepYear(m)
	}
	if w.leader == nil {
		w.elect()
	}
	for i := range w.services {
		w.stepService(i)
	}
	if w.hasOutages() {
		w.stepOutage()
	}
}

func (w *world) elect() {
	if up := w.votersUp(w.leader); w.majority(len(w.votersUp(nil))) && len(up) > 0 {
		w.leader = up[w.rng.IntN(len(up))]
		w.note(w.leader.id, "is elected")
	}
}

// stop ends a member's process for at least d.
func (w *world) stop(m *member, d time.Duration) {
	if m.process != nil {
		m.process.exit()
		m.process, m.left = nil, time.Now()
	}
	if until := time.Now().Add(d); until.After(m.returns) {
		m.returns = until
	}
	if w.leader == m || !w.majority(len(w.votersUp(nil))) {
		w.leader = nil
	}
}
