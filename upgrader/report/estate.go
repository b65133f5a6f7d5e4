package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Obstacle returns what blocks a run, or "". Unlike Obstructed, it includes other runs, maintenances and the
// reasons of single hosts.
func Obstacle(p ledger.Picture, up *model.Upgrade) string {
	switch held := rollout.SoakHeld(up, p.Estate()); {
	case held != "":
		return held
	case up.Phase.Status() != "working" || up.Paused != nil && up.Turn == nil:
		return Obstructed(up)
	case len(p.Maintenances) > 0 && !up.Options.Beside() && up.Turn == nil:
		return MaintenanceText(p, p.OldestMaintenance())
	case kind.Dispatched(up):
		return cmp.Or(rollout.HeldUp(up, p.Members), yields(p, up), Obstructed(up))
	}
	return cmp.Or(yields(p, up), Obstructed(up))
}

// LastingObstacle is like Obstacle, without the waits that need no attention: for another run, and for anything while
// the run itself is paused, bakes or awaits its window.
func LastingObstacle(p ledger.Picture, up *model.Upgrade) string {
	if !p.Active(up, time.Now()) {
		return Obstructed(up)
	}
	p.Runs = []*model.Upgrade{up}
	p.ServiceData.Attempts = nil
	return Obstacle(p, up)
}

// yields is Picture.Yields, with the voters according to the members' records.
func yields(p ledger.Picture, up *model.Upgrade) string {
	if !p.Active(up, time.Now()) {
		return ""
	}
	why := p.Yields(up, rollout.Observed{Estate: p.Estate(), Voters: votersOf(p)}, time.Now())
	if why == "" && up.Turn == nil && up.Wait.For == rollout.Yielding && len(p.Runs) > 1 {
		return up.Wait.Why // only the leader knows who is ahead in the line
	}
	return why
}

func votersOf(p ledger.Picture) (voters []string) {
	for id, m := range p.Members {
		if !m.Observer {
			voters = append(voters, id)
		}
	}
	return voters
}

// turnsText says what each host with a turn is doing.
func turnsText(p ledger.Picture, up *model.Upgrade) string {
	const listed = 10
	var all []string
	for _, turn := range up.Turns() {
		all = append(all, p.Members[turn.Member].Name+" "+kind.Of(up).Step(up, *up.Member(turn.Member), spec.Unit{}))
	}
	return strings.Join(natural.First(all, listed), ", ")
}

// overdue reports whether a host has been silent in its turn for longer than a reboot should take.
func overdue(up *model.Upgrade, row model.Progress) bool {
	if kind.Dispatched(up) {
		return row.Overdue
	}
	return rollout.HoldsHost(up) && up.Turn.Member == row.ID && up.Wait.Unanswered && Obstructed(up) != ""
}

// bakeWait completes the wait of a run whose first hosts bake.
func bakeWait(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor) *view.WaitingFor {
	whole, first := spec.BakeTime(up.Options), slices.Clone(up.Options.First)
	slices.SortFunc(first, func(a, b string) int { return natural.Compare(p.Members[a].Name, p.Members[b].Name) })
	w.Await("", fmt.Sprintf("%s to bake for %s", rollout.Names(first, p.Shown()), timetext.Span(whole)))
	switch {
	case up.Bake == nil:
	case spec.AwaitsApproval(up):
		w.Subject, w.Since = up.Bake.Wait.Why, up.Bake.Wait.Since
		w.Options[0] = offer("theseus run approve "+target.Short(up.ID), "")
	case up.Bake.Wait != nil:
		w.Subject += ", of which " + timetext.Span((up.Bake.Passed - up.Bake.Earlier).Round(time.Second)) + " have passed"
		if up.Bake.Earlier > 0 {
			w.Subject += ", and " + timetext.Span(up.Bake.Earlier.Round(time.Second)) + " are waived or were done before"
		}
		w.Subject += "; the bake is paused"
		w.Why = up.Bake.Wait.Why
	case up.Bake.Passed < whole:
		w.Until = stampOf(timetext.Stored(up.Bake.At).Add(whole - up.Bake.Passed))
		w.Then = "the other hosts follow"
		if up.Options.RequiresApproval() {
			w.Then += " with the approved updates"
			w.Options = append(w.Options, chooseReview(up, "shows which are approved"))
		}
		if up.Options.Window != "" {
			w.Then += ", in the window " + up.Options.Window
		}
		for _, h := range p.HoldsOf(up, timetext.Stored(w.Until)) {
			if h.Cause == model.WaitBlackout {
				w.Then += "; but only after " + holdText(p, h)
			}
		}
	case !rollout.InWindow(up.Options, time.Now()):
		w.Subject = "the next window, while the first hosts bake on: " + rollout.WindowText(up.Options.Window, time.Now())
	default:
		w.Subject = "the last check of the first hosts, at the end of their bake"
	}
	return w
}

// OnlyLacksApproval reports whether a run has passed its bake, and needs a person only for the routine of an approval.
func OnlyLacksApproval(p ledger.Picture, up *model.Upgrade) bool {
	goesOn := up.Phase == model.PhaseRolling && up.Paused == nil && !up.Stop
	return goesOn && p.NoLeader == "" && spec.AwaitsApproval(up)
}

// addFurtherWaits adds the approval and the holds that will remain when the first wait of a bake has ended.
func addFurtherWaits(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor) *view.WaitingFor {
	for i, seen := range up.Bake.Waits() {
		if i > 0 && seen.Cause == model.BakeApproval {
			w.Subject += andFor + seen.Why
			w.Options = append(w.Options, chooseReview(up, "shows the list"))
		}
	}
	for _, h := range p.DueHolds(up, time.Now()) {
		if len(h.First) == 0 { // the others are waits of the bake
			w.Subject += andFor + holdText(p, h)
			offerIgnore(up, h, w)
		}
	}
	return w
}

func chooseReview(up *model.Upgrade, effect string) choice {
	return offer("theseus run approve "+target.Short(up.ID)+" --dry-run", effect)
}

const andFor = "; and for "

func holdText(p ledger.Picture, h lease.RunHold) string {
	return h.Why + ", on " + rollout.Names(h.Hosts, p.Members)
}

func offerIgnore(up *model.Upgrade, h lease.RunHold, w *view.WaitingFor) {
	ignore := offer("theseus run resume "+target.Short(up.ID)+" --ignore "+h.Finding(), "")
	if !slices.Contains(w.Options, ignore) {
		w.Options = append(w.Options, ignore)
	}
}

// heldWait completes the wait of a run for blackouts and alerts.
func heldWait(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor) *view.WaitingFor {
	var reasons []string
	for _, h := range p.DueHolds(up, time.Now()) {
		reasons = append(reasons, holdText(p, h))
		offerIgnore(up, h, w)
	}
	w.Await("", strings.Join(reasons, andFor))
	return w
}

// justReleased reports whether a host's wait for its turn only seems older than its limit, because a pause, a closed window or a
// hold has just ended. The leader would have recorded a wait of that age.
func justReleased(p ledger.Picture, up *model.Upgrade, since string) bool {
	timed := up.Phase == model.PhaseRolling && up.Turn == nil && kind.Of(up).TakesHost && yields(p, up) == ""
	return timed && up.Wait.For != rollout.WaitKey(up, true) && time.Since(timetext.Stored(since)) > rollout.Limit(up)
}
