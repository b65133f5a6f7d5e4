package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
)

// Dispatch returns the leader's next action in a patch or a reboot whose hosts go beside others. Such a run has no waves:
// a host begins as soon as its groups allow. Next still decides each turn and the end of the run. The two are
// separate because the leader must go on granting turns during its own.
func Dispatch(u *model.Upgrade, s Observed) Action {
	if !kind.Dispatched(u) {
		return Action{}
	}
	return decide(dispatchPhases(), u.Phase, Look(u, s))
}

func dispatchPhases() []phaseRow {
	rolling := in(model.PhaseRolling)
	return []phaseRow{
		{in(model.PhaseChecking), leader, "a host is silent, and the run goes on without it", acts(leaveSilentHost), leaveSilentHost, ""},
		{rolling, leader, "a granted turn may no longer begin", acts(withdrawUnclaimed), withdrawUnclaimed, ""},
		{rolling, leader, "a host with a turn has become silent or overdue, or has returned", acts(noteOverdue), noteOverdue, ""},
		{rolling, leader, "the first hosts are done, and a part of the bake has passed", bakePartDue, recordBake, ""},
		{rolling, leader, "the first hosts are done, and the bake is not over", baking, do(WatchFirst), ""},
		{rolling, leader, "a turn is free, and the members' answers are old", needsAnswers, do(Ping), ""},
		{rolling, leader, "the reason why a host is held up has changed", acts(noteHold), noteHold, ""},
		{rolling, leader, "all remaining hosts were held up for the time limit", heldTooLong, failHeld, model.PhaseFailed},
		{rolling, leader, "a turn is free, and the groups of a host can spare it", acts(grantLease), grantLease, ""},
	}
}

// acts returns the condition that an action has something to propose.
func acts(action func(Situation) Action) condition {
	return func(v Situation) bool { return action(v).Op != "" }
}

// turnFree reports whether the run itself lets a further host begin.
func (v Situation) turnFree() bool {
	due := func(row model.Progress) bool { return spec.DueForTurn(v.U, row) }
	return v.Open && !Called(v) && v.idleHost() == nil && spec.FreeTurns(v.U) > 0 && !v.holdReached() && v.any(due)
}

func needsAnswers(v Situation) bool { return v.Answered == nil && v.turnFree() }

// stuck reports whether no host has made progress for the time limit, and none is at work.
func (v Situation) stuck() bool {
	return overdue(v) && !slices.ContainsFunc(v.U.Turns(), func(t model.Turn) bool { return t.Claimed })
}

// absenceLimit is how long a host may be silent before it loses a turn that it has not claimed.
const absenceLimit = 10 * time.Second

func withdrawUnclaimed(v Situation) Action {
	for _, turn := range v.U.Turns() {
		why := ""
		switch {
		case turn.Claimed:
		case Called(v):
			why = "a stop or a pause was requested"
		case v.closedTo(turn.Member) != "":
			why = v.closedTo(turn.Member)
		case spec.Halted(v.U):
			why = "another host has failed"
		case v.Absent[turn.Member] >= absenceLimit:
			why = "it does not answer"
		case v.stuck():
			why = "the time limit has passed"
		default:
			why = awaitedFirstHost(v.U, v.Estate, turn.Member)
		}
		if why != "" {
			return Action{Op: fsm.OpTurnWithdraw, Body: fsm.TurnRef{ID: v.U.ID, Member: turn.Member, Attempt: turn.Attempt,
				Note: v.name(turn.Member) + ": turn withdrawn: " + why}}
		}
	}
	return Action{}
}

func noteOverdue(v Situation) Action {
	for _, turn := range v.U.Turns() {
		row := *v.U.Member(turn.Member)
		absent, pinged := v.Absent[row.ID]
		c := fsm.WaitOf(v.U, row, "")
		silent := Silent(v.name(row.ID))
		reboots := row.Host != nil && row.Host.Stage == model.HostRebooting
		switch {
		case pinged && absent == 0 && (row.Overdue || row.Waits == silent): // it has returned
		case !turn.Claimed || row.Overdue:
			continue
		case absent >= ReturnLimit(v.U.Options):
			c.Overdue = true
			c.Why = NotReturned(v.name(row.ID), v.U.Options)
		case absent >= absenceLimit && !reboots && row.Waits != silent:
			c.Why = silent
		default:
			continue
		}
		return Action{Op: fsm.OpHostWait, Body: c}
	}
	return Action{}
}

// Silent describes a host that has stopped answering in its turn, without a reboot.
func Silent(name string) string { return name + " does not answer, and keeps its turn" }

// NotReturned describes a host that has been silent in its turn for longer than ReturnLimit.
func NotReturned(name string, o model.Options) string {
	return fmt.Sprintf("%s has not returned within %s, and keeps its turn: bring it back, or end its turn with `theseus host give-up %[1]s`",
		name, timetext.Span(ReturnLimit(o)))
}

// noteHold records a hold that will not pass by itself. To wait for other turns is normal, and is not recorded.
func noteHold(v Situation) Action {
	if !v.turnFree() {
		return Action{}
	}
	for _, c := range v.candidates() {
		why := ""
		if !c.Passing {
			why = c.Why
		}
		if why != c.row.Waits {
			return Action{Op: fsm.OpHostWait, Body: fsm.WaitOf(v.U, *c.row, why)}
		}
	}
	return Action{}
}

func heldTooLong(v Situation) bool {
	return v.turn == nil && !v.Yields && v.turnFree() && v.Waited >= HoldLimit(v.U)
}

// HoldLimit returns how long a run waits while all of its remaining hosts are held up. A scheduled one waits for at most a
// quarter of its window, because the other hosts need the rest for their next patch.
func HoldLimit(u *model.Upgrade) time.Duration {
	w, err := timetext.ParseWindow(u.Options.Window)
	if err != nil || u.ScheduledTry == 0 || u.Phase != model.PhaseRolling || !kind.Dispatched(u) {
		return Limit(u)
	}
	opens := w.Next(w.Until(w.Next(timetext.Stored(u.Started))))
	return min(Limit(u), w.Until(opens).Sub(opens)/4)
}

func failHeld(v Situation) Action {
	var ids []string
	for _, row := range v.hostsToGo() {
		ids = append(ids, row.ID)
	}
	final := fmt.Sprintf("%s had no turn, because no host could begin within %s", Names(ids, v.Members), timetext.Span(HoldLimit(v.U)))
	if held := HeldUp(v.U, v.Members); held != "" {
		final += ": " + held
	}
	return v.moveTo(model.PhaseFailed, final, string(model.PhaseFailed)+": "+final)
}

// HeldUp describes what the hosts of a dispatched run wait for, apart from other turns, or returns "".
func HeldUp(u *model.Upgrade, members map[string]model.Member) string {
	var reasons []string
	hosts := map[string][]string{} // by reason
	for _, row := range u.Members {
		why := row.Waits
		if row.Step == model.StepWaiting {
			why = cmp.Or(why, row.Reason) // why it has given its last turn back
		}
		if why != "" && hosts[why] == nil {
			reasons = append(reasons, why)
		}
		hosts[why] = append(hosts[why], row.ID)
	}
	for i, why := range reasons {
		if names := Names(hosts[why], members); !strings.HasPrefix(why, names+" ") && !strings.HasPrefix(why, names+":") {
			reasons[i] = names + ": " + why
		}
	}
	return strings.Join(firstReasons(reasons), "; ")
}

func grantLease(v Situation) Action {
	if !v.turnFree() || v.stuck() {
		return Action{}
	}
	for _, c := range v.candidates() {
		if c.Why == "" {
			return Action{Op: fsm.OpTurnLease, Body: fsm.TurnLease{TurnRef: v.nextTurnOf(c.row), Seen: v.reported().Seen()}}
		}
	}
	return Action{}
}
