package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/control"
)

type kind string

const (
	daemonUpgrade  kind = "daemon-upgrade"
	serviceUpgrade kind = "service-upgrade"
	serviceRestart kind = "service-restart"
	memberRestart  kind = "member-restart"
	observerWaves  kind = "observer-waves" // a scenario whose runs are of the kind daemonUpgrade
)

var (
	kinds    = []kind{daemonUpgrade, serviceUpgrade, serviceRestart, memberRestart}
	allKinds = slices.Concat(kinds, hostKinds, []kind{hostUndo, observerWaves})
)

func (k kind) ofService() bool { return k == serviceUpgrade || k == serviceRestart }

// flaw is a defect of a version or, in a restart, of one host's settings.
type flaw string

const (
	sound      flaw = ""
	failsCheck flaw = "fails-check"
	failsStart flaw = "fails-start"
	unhealthy  flaw = "unhealthy"  // theseusd: fails the canary test, or its drain hook
	failsLate  flaw = "fails-late" // theseusd: its records diverge, or its settings break in the drain
)

// scenario is a cluster and two runs. The second run starts from the state that the first leaves.
type scenario struct {
	voters, observers int
	firstLoop         int // rotates the order of the members' loops
	services          []model.ServiceBuild
	line              string // the services' versions without their last number
	bare              int    // number of members, at the end of the list, without services
	drainTime         time.Duration
	keeps             bool // the hosts keep their old versions
	runs              []run
	stress            *stress // nil in a recorded scenario
}

type run struct {
	kind       kind
	flaw       flaw
	victim     int           // a member's index
	absence    time.Duration // if not 0, the victim is excluded, and stays down for this long
	options    control.StartBody
	migrations []model.Migration
	events     []event
	hostWork
}

// event is a fault or a request.
type event struct {
	name  string
	after int // number of trace lines to wait after the previous event
	at    moment
}

// moment is a state of the run that is too short or too rare to be hit by chance.
type moment int

const (
	anyMoment moment = iota
	beforeSwap
	afterTurns // in the soak, a hold or a rollback
	afterCompletion
	whileDraining // in a host's turn or maintenance
	whileInstalling
	beforeUndo
	whileUndoing
	afterUndo
)

// forever is an absence that lasts until both runs are over.
const forever = time.Hour

func pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }

func oneIn(rng *rand.Rand, n int) bool { return rng.IntN(n) == 0 }

func drawScenario(rng *rand.Rand, first kind) scenario {
	if first == hostUndo {
		return drawUndoScenario(rng)
	}
	if first == observerWaves {
		return drawWaveScenario(rng)
	}
	if first.ofHosts() {
		return drawHostScenario(rng, first)
	}
	s := scenario{voters: pick(rng, 1, 2, 3, 3, 3, 3, 4, 5), observers: pick(rng, 0, 0, 1, 2), firstLoop: rng.IntN(7)}
	size, second := s.voters+s.observers, pick(rng, kinds...)
	if first.ofService() || second.ofService() {
		for _, name := range []string{"db", "web"}[:pick(rng, 1, 1, 1, 2)] {
			s.services = append(s.services, drawService(rng, name))
		}
		s.bare = min(size-1, pick(rng, 0, 0, 0, 1))
	}
	s.runs = []run{drawRun(rng, first, size), drawRun(rng, second, size)}
	if size > 3 && first != memberRestart && oneIn(rng, 4) {
		s.bare = 0
		for i := range s.runs {
			s.runs[i].victim, s.runs[i].absence = size-1, forever
		}
	}
	s.line = pick(rng, "0.9.", "9.0.0.") // below the cluster version, or not comparable with it
	if r := &s.runs[0]; first.ofService() && oneIn(rng, 5) {
		r.events = append([]event{{name: "double", at: beforeSwap}}, r.events...)
	} else if first != memberRestart && oneIn(rng, 4) {
		r.events = append(r.events, event{name: "restore", at: afterCompletion})
	}
	return s
}

func drawWaveScenario(rng *rand.Rand) scenario {
	s := scenario{voters: pick(rng, 1, 3, 3), observers: pick(rng, 3, 5, 7, 17), firstLoop: rng.IntN(7)}
	for range 2 {
		r := drawRun(rng, daemonUpgrade, s.voters+s.observers)
		r.options.MaxUnavailable = []byte(pick(rng, "2", "3", `"50%"`, `"100%"`))
		s.runs = append(s.runs, r)
	}
	return s
}

func drawService(rng *rand.Rand, name string) model.ServiceBuild {
	b := model.ServiceBuild{Name: name, Timeout: 5 * time.Second, Rollback: pick(rng, "", "", model.RollbackUntilLast, model.RollbackNever)}
	switch rng.IntN(5) {
	case 0, 1:
		b.Commands, b.MaxUnavailable = []string{"drain", "undrain"}, pick(rng, "2", "3", "50%")
	case 2:
		b.Commands = []string{"backup", "leader"}
	default:
		b.Commands = []string{"backup", "drain", "hand-over", "leader", "safe-to-stop", "undrain"}
		b.Rollback = pick(rng, b.Rollback, b.Rollback, model.RollbackUntilLeader)
	}
	return b
}

func drawRun(rng *rand.Rand, k kind, size int) run {
	r := run{kind: k, victim: rng.IntN(size), options: control.StartBody{Deadline: new("25s"), Probation: new("2s"), Force: true}}
	if oneIn(rng, 3) {
		r.flaw = pick(rng, failsCheck, failsStart, unhealthy, failsLate)
	}
	for range pick(rng, 0, 1, 2, 3, 4) {
		r.events = append(r.events, event{name: pick(rng, "crash", "crash", "crash", "outage", "reboot", "reboot", "election", "election",
			"failover", "sickness", "restore", "pause", "pause", "rollback", "stop", "overlap", "overlap"), after: 1 + rng.IntN(8*size)})
	}
	if k == memberRestart {
		for i := range r.events {
			r.events[i].after = 1 + r.events[i].after/3
		}
		return r
	}
	if oneIn(rng, 3) {
		r.events = append(r.events, event{name: pick(rng, "reboot", "sickness", "sickness", "restore", "rollback"), at: afterTurns})
	}
	if r.options.Hold = oneIn(rng, 5); !r.options.Hold && (k != serviceRestart || oneIn(rng, 2)) {
		r.options.Soak = new(pick(rng, "0s", "6s", "6s"))
	}
	if size > 1 && oneIn(rng, 6) {
		r.options.HoldAfter = 1 + rng.IntN(size-1)
	}
	if k != serviceRestart && oneIn(rng, 2) {
		r.options.OnFailure = model.OnFailureRollback
	}
	if size > 3 && oneIn(rng, 5) {
		r.absence = pick(rng, 15*time.Second, 40*time.Second)
	}
	if k == daemonUpgrade && oneIn(rng, 3) {
		for _, phase := range []model.MigrationPhase{model.Expand, model.Migrate, model.Contract} {
			r.migrations = append(r.migrations, model.Migration{Name: string(phase), Phase: phase, Undo: phase == model.Migrate, Images: map[string]string{platform: "migration"}})
		}
	}
	return r
}
