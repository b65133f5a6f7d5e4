package rollout

import (
	"slices"
	"sync"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Next returns this member's next action: propose a command, perform an effect, or wait. It is a
// pure function of the record and the member's observations. The first matching row wins, and the
// rows for an open turn are tried before those for the phase.
func Next(u *model.Upgrade, s Observed) Action {
	v := Look(u, s)
	step := Situation.stepOfTurn
	if v.leadsObserverWave() {
		step = Situation.stepOfWave
	}
	if a, found := step(v); found {
		return a
	}
	return decide(phases(), u.Phase, v)
}

// stepOfTurn returns the action of the first matching row for the open turn.
func (v Situation) stepOfTurn() (_ Action, found bool) {
	for _, r := range steps() {
		if slices.Contains(r.at, v.step) && v.is(r.who) && r.holds(v) {
			return r.does(v), true
		}
	}
	return Action{}, false
}

// decide returns the action of the first matching row for a phase.
func decide(rows []phaseRow, phase model.Phase, v Situation) Action {
	for _, r := range rows {
		if slices.Contains(r.in, phase) && v.is(r.who) && r.holds(v) {
			return r.does(v)
		}
	}
	return Action{}
}

// phases returns the rows for the upgrade as a whole, in priority order. Start reading at
// ordinaryPhases.
var phases = sync.OnceValue(func() []phaseRow {
	return slices.Concat(outagePhases(), urgentPhases(), ordinaryPhases(), latePhases(), rollbackPhases())
})

// steps returns the rows for the open turn, in priority order. Start reading at ordinarySteps.
var steps = sync.OnceValue(func() []stepRow { return slices.Concat(urgentSteps(), ordinarySteps(), lateSteps()) })

// Action is the result of Next. At most one of Op and Do is set; with neither, the member waits.
type Action struct {
	Op   fsm.Op // command to propose
	Body any    // the command's body
	Do   Effect // effect to perform
	To   string // ID of the effect's target member, if any
}

// Effect is an action other than a proposal. Every effect can be repeated, and the record shows
// whether it is still needed.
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
	Recheck   Effect = "probe every instance, and fail a host whose instance is unhealthy and not starting"
	Confirm   Effect = "probe every instance, and complete if all are healthy"
	StepAside Effect = "hand leadership to a member of the version that has led"

	Ping       Effect = "ask which members answer"
	WatchFirst Effect = "watch the first hosts, and end the bake or fail one of them"
)

const (
	cleared model.Phase = "(deleted)" // pseudo-phase: the row deletes the record
	none    model.Phase = "(none)"    // pseudo-phase: no upgrade is on record
)

// role selects the members that a row applies to.
type role string

const (
	member role = "every member"
	leader role = "the leader"
	holder role = "the member whose turn it is"
)

// phaseRow is a row of a decision table. It applies in the listed phases, to members that have the role "who",
// if the condition "holds" returns true. The field "when" describes that condition for the reader, and "to" is
// only for the generated diagrams.
type phaseRow struct {
	in    []model.Phase
	who   role
	when  string
	holds func(Situation) bool
	does  func(Situation) Action
	to    model.Phase
}

// stepRow is like phaseRow, but is selected by the step of the member that has the turn.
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

// beforeSwap returns the steps of a turn from its claim to the swap.
func beforeSwap() []model.Step {
	return []model.Step{model.StepClaimed, model.StepDraining, model.StepLeaving}
}
