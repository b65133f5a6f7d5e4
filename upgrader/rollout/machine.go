package rollout

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Next decides what this member does now: propose a command, do an effect, or wait.
// It is a pure function of the record and of what the member sees; what is not in the
// tables cannot happen. The first row that fits is the one, and a turn goes before the
// phase.
func Next(u *model.Upgrade, s Observed) Action {
	v := Look(u, s)
	for _, r := range steps() {
		if slices.Contains(r.at, v.step) && v.is(r.who) && r.holds(v) {
			return r.does(v)
		}
	}
	return decide(phases(), u.Phase, v)
}

// decide is what the first row of a phase that fits does.
func decide(rows []phaseRow, phase model.Phase, v Situation) Action {
	for _, r := range rows {
		if slices.Contains(r.in, phase) && v.is(r.who) && r.holds(v) {
			return r.does(v)
		}
	}
	return Action{}
}

// phases are the rows of the upgrade as a whole, in the order in which they are tried.
// Begin to read at ordinaryPhases.
func phases() []phaseRow {
	return slices.Concat(urgentPhases(), ordinaryPhases(), latePhases(), rollbackPhases())
}

// steps are the rows of the one member whose turn it is, in the order in which they are
// tried. Begin to read at ordinarySteps.
func steps() []stepRow { return slices.Concat(urgentSteps(), ordinarySteps(), lateSteps()) }

// Action is what Next decides: at most one of Op and Do is set; with neither the member waits.
type Action struct {
	Op   fsm.Op // propose this command
	Body any    // with this body
	Do   Effect // do this
	To   string // to or with this member
}

// Effect is what a member does beside proposing. Each may be done again: the
// record reports whether it is still wanted.
type Effect string

const (
	Check     Effect = "try the new binary"
	BackUp    Effect = "make a backup"
	Arm       Effect = "prepare the swap"
	Drain     Effect = "drain and record leaving"
	Swap      Effect = "swap and re-execute"
	Survey    Effect = "check that every other member is healthy and agrees"
	HandOver  Effect = "hand leadership over"
	Prove     Effect = "prove that it works, and can be rolled back"
	AskHealth Effect = "check that the member is healthy"
	Verify    Effect = "write and read through itself"
	Complete  Effect = "check that all data is migrated, and complete"

	Watch     Effect = "watch the instance for its probation, and undrain"
	StepAside Effect = "hand leadership to a member of the version that has led"
)

const (
	cleared model.Phase = "(deleted)" // stands in the tables for the record being gone
	none    model.Phase = "(none)"    // and this for no upgrade on record
)

// role is whom a row is for.
type role string

const (
	member role = "every member"
	leader role = "the leader"
	holder role = "the member whose turn it is"
)

type phaseRow struct {
	in    []model.Phase
	who   role
	when  string
	holds func(Situation) bool
	does  func(Situation) Action
	to    model.Phase
}

type stepRow struct {
	at    []model.Step
	who   role
	when  string
	holds func(Situation) bool
	does  func(Situation) Action
	to    model.Step
}

func on(s model.Step) []model.Step   { return []model.Step{s} }
func in(p model.Phase) []model.Phase { return []model.Phase{p} }

// beforeSwap are the steps of a turn from its claim to the swap of the executable.
func beforeSwap() []model.Step {
	return []model.Step{model.StepClaimed, model.StepDraining, model.StepLeaving}
}
