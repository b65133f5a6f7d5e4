package simulation

import (
	"math/rand/v2"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/start"
)

type kind string

const (
	daemonUpgrade  kind = "daemon-upgrade"
	serviceUpgrade kind = "service-upgrade"
	serviceRestart kind = "service-restart"
	memberRestart  kind = "member-restart"
)

var kinds = []kind{daemonUpgrade, serviceUpgrade, serviceRestart, memberRestart}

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

// scenario is a cluster and two runs. The second meets whatever the first has left.
type scenario struct {
	voters, observers int
	firstLoop         int // rotates the order of the members' loops
	services          []model.ServiceBuild
	line              string // the services' versions without their last number
	bare              int    // so many of the last members have no services
	runs              []run
}

type run struct {
	kind       kind
	flaw       flaw
	victim     int           // a member's index
	absence    time.Duration // if not 0, the victim is excluded, and down for so long
	options    start.Body
	migrations []model.Migration
	events     []event
}

// event is a fault or a request.
type event struct {
	name  string
	after int // lines of the trace since the previous event
	at    moment
}

// moment is a state of the run that is too short or too rare to be hit by chance.
type moment int

const (
	anyMoment moment = iota
	beforeSwap
	afterTurns // in the soak, a hold or a rollback
	afterCompletion
)

// forGood is an absence that lasts until both runs are over.
const forGood = time.Hour

func pick[T any](dice *rand.Rand, from ...T) T { return from[dice.IntN(len(from))] }

func oneIn(dice *rand.Rand, n int) bool { return dice.IntN(n) == 0 }

func drawScenario(dice *rand.Rand, first kind) scenario {
	s := scenario{voters: pick(dice, 1, 2, 3, 3, 3, 3, 4, 5), observers: pick(dice, 0, 0, 1, 2), firstLoop: dice.IntN(7)}
	size, second := s.voters+s.observers, pick(dice, kinds...)
	if first.ofService() || second.ofService() {
		for _, name := range []string{"db", "web"}[:pick(dice, 1, 1, 1, 2)] {
			s.services = append(s.services, drawService(dice, name))
		}
		s.bare = min(size-1, pick(dice, 0, 0, 0, 1))
	}
	s.runs = []run{drawRun(dice, first, size), drawRun(dice, second, size)}
	if size > 3 && first != memberRestart && oneIn(dice, 4) {
		s.bare = 0
		for i := range s.runs {
			s.runs[i].victim, s.runs[i].absence = size-1, forGood
		}
	}
	s.line = pick(dice, "0.9.", "9.0.0.") // below the cluster version, or not comparable with it
	if r := &s.runs[0]; first.ofService() && oneIn(dice, 5) {
		r.events = append([]event{{name: "double", at: beforeSwap}}, r.events...)
	} else if first != memberRestart && oneIn(dice, 4) {
		r.events = append(r.events, event{name: "restore", at: afterCompletion})
	}
	return s
}

func drawService(dice *rand.Rand, name string) model.ServiceBuild {
	b := model.ServiceBuild{Name: name, Timeout: 5 * time.Second, Rollback: pick(dice, "", "", model.RollbackUntilLast, model.RollbackNever)}
	switch dice.IntN(5) {
	case 0, 1:
		b.Commands, b.MaxUnavailable = []string{"drain", "undrain"}, pick(dice, "2", "3", "50%")
	case 2:
		b.Commands = []string{"backup", "leader"}
	default:
		b.Commands = []string{"backup", "drain", "hand-over", "leader", "safe-to-stop", "undrain"}
		b.Rollback = pick(dice, b.Rollback, b.Rollback, model.RollbackUntilLeader)
	}
	return b
}

func drawRun(dice *rand.Rand, k kind, size int) run {
	r := run{kind: k, victim: dice.IntN(size), options: start.Body{Deadline: new("25s"), Probation: new("2s"), Force: true}}
	if oneIn(dice, 3) {
		r.flaw = pick(dice, failsCheck, failsStart, unhealthy, failsLate)
	}
	for range pick(dice, 0, 1, 2, 3, 4) {
		r.events = append(r.events, event{name: pick(dice, "crash", "crash", "crash", "outage", "reboot", "reboot", "election", "election",
			"failover", "sickness", "restore", "pause", "pause", "rollback", "stop", "overlap", "overlap"), after: 1 + dice.IntN(8*size)})
	}
	if k == memberRestart {
		for i := range r.events {
			r.events[i].after = 1 + r.events[i].after/3
		}
		return r
	}
	if oneIn(dice, 3) {
		r.events = append(r.events, event{name: pick(dice, "reboot", "sickness", "sickness", "restore", "rollback"), at: afterTurns})
	}
	if r.options.Hold = oneIn(dice, 5); !r.options.Hold && (k != serviceRestart || oneIn(dice, 2)) {
		r.options.Soak = new(pick(dice, "0s", "6s", "6s"))
	}
	if size > 1 && oneIn(dice, 6) {
		r.options.HoldAfter = 1 + dice.IntN(size-1)
	}
	if k != serviceRestart && oneIn(dice, 2) {
		r.options.OnFailure = model.OnFailureRollback
	}
	if size > 3 && oneIn(dice, 5) {
		r.absence = pick(dice, 15*time.Second, 40*time.Second)
	}
	if k == daemonUpgrade && oneIn(dice, 3) {
		for _, phase := range []model.MigrationPhase{model.Expand, model.Migrate, model.Contract} {
			r.migrations = append(r.migrations, model.Migration{Name: string(phase), Phase: phase, Undo: phase == model.Migrate, Images: map[string]string{platform: "migration"}})
		}
	}
	return r
}
