package patch

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file finds the waits of the open patches and reboots.

// eachRow applies find to each host of each run. A wait without a cause does not count.
func eachRow(find func(facts, *model.Upgrade, model.Progress) wait) func(facts) []wait {
	return func(f facts) (all []wait) {
		for _, up := range hostRuns(f.Picture) {
			for _, row := range up.Members {
				all = append(all, find(f, up, row))
			}
		}
		return all
	}
}

// stuckTurn finds the waits in a turn that have no time limit.
func stuckTurn(f facts, up *model.Upgrade, row model.Progress) wait {
	turn, work := up.TurnOf(row.ID), cmp.Or(row.Host, &model.HostWork{})
	silent := !kind.Dispatched(up) && up.Wait.Unanswered && up.Wait.Passed >= rollout.ReturnLimit(up.Options)
	switch {
	case turn == nil:
	case row.Overdue, turn.Claimed && silent:
		return f.newWait("lost", "lost/"+row.ID, up.ID, row.Since, "", row.ID)
	case f.troubles.DownSince(row.ID) != "": // it will be lost
	case work.Stage == model.HostInstalling, work.Stage == model.HostUndoing:
		return f.newWait("hung", "hung/"+row.ID, up.ID, work.Since, string(work.Stage), row.ID)
	}
	return wait{}
}

// repairGrace is how long a failed host may take to report that it is healthy.
const repairGrace = 30 * time.Second

// lostInReboot reports whether a host's turn was given up in its reboot, and it has not returned since.
func lostInReboot(p ledger.Picture, row model.Progress) bool {
	return row.Host != nil && row.Host.Stage == model.HostRebooting && p.Members[row.ID].Boot == row.Boot
}

// needsRepair reports whether a failed host holds its schedule up. One that is lost in its reboot does not, unless it is a first
// host: its whole patch is withheld, so it counts like any host that is down.
func needsRepair(p ledger.Picture, up *model.Upgrade, row model.Progress) bool {
	merelyDown := lostInReboot(p, row) && !slices.Contains(up.Options.First, row.ID)
	return patch.Kind.LeftIll(row) && !merelyDown
}

func failedTurn(f facts, up *model.Upgrade, row model.Progress) wait {
	ill := func(row model.Progress) bool { return needsRepair(f.Picture, up, row) }
	if up.Phase != model.PhaseFailed || !ill(row) {
		return wait{}
	}
	w := f.newWait("unrepaired", "ill/"+up.ID, up.ID, up.Ended, patch.ShortReason(legacy.CauseIn(up, row.Reason)), row.ID)
	if those(up.Members, ill)[0].ID != row.ID {
		w.key += "/" + row.ID
	}
	switch undoable := w.undo != "" && patch.UndoWouldHelp(up, row); {
	case undoable && row.Host.Stage == "":
		w.Cause = "failed"
	case undoable && f.Members[row.ID].Boot != row.Boot: // it has returned
		w.Cause = "given-up"
	case lostInReboot(f.Picture, row) && slices.Contains(up.Options.First, row.ID):
		w.Cause = "first-lost"
	}
	return w
}

// heldRuns finds the reasons why no further turn of a run begins.
func heldRuns(f facts) (all []wait) {
	for _, up := range hostRuns(f.Picture) {
		if spec.Baking(up) {
			for _, seen := range up.Bake.Waits() {
				all = append(all, f.standingBake(up, seen))
			}
		}
		if up.Paused != nil && up.Turn == nil && up.Phase != model.PhaseFailed && !up.Stop {
			all = append(all, f.newWait("paused", "paused/"+up.ID, up.ID, up.Paused.Since, up.Paused.By))
		}
		if up.Phase == model.PhaseStaged {
			all = append(all, f.newWait("staged", "staged/"+up.ID, up.ID, up.Since, ""))
		}
		for _, m := range f.Maintenances {
			all = append(all, f.heldByMaintenance(up, m))
		}
		for _, row := range up.Members {
			held := cmp.Or(cmp.Or(row.Host, &model.HostWork{}).Wait, legacy.HeldBy(up, row))
			if held != nil && !rollout.Finished(row) && !held.Cause.AcceptedBy(up.Options) {
				w := wait{PatchWait: *held, key: string(held.Cause) + "/" + up.ID}
				w.Run = up.ID
				all = append(all, w)
			}
		}
	}
	return all
}

// firstOpening returns when a run's window was first open since a cause began, and whether that time has come. From then on
// the cause calls for as long as it stands, also between windows, because it would cost the next one too.
func (f facts) firstOpening(up *model.Upgrade, since string) (at time.Time, hasCome bool) {
	at = inWindow(up, timetext.Stored(since))
	return at, !at.After(f.now)
}

// heldByMaintenance returns the wait of a run that would begin a turn if a host were not out, or of a schedule's patch that has
// given up on that host.
func (f facts) heldByMaintenance(up *model.Upgrade, m model.Maintenance) wait {
	if m.Step != model.MaintenanceEntered || up.Turn != nil {
		return wait{}
	}
	key, since := "maintenance/"+m.Member, max(m.Since, up.Since)
	if up.ScheduledTry > 1 { // the call goes on from the try that gave up
		since = m.Since
	}
	opened, hadWindow := f.firstOpening(up, since)
	waits := up.Phase == model.PhaseRolling && hadWindow && rollout.Active(up, opened) && !f.Held(up, f.now)
	gaveUp := up.Phase == model.PhaseFailed && m.Since <= up.Ended && f.hasSchedule(up)
	switch {
	case waits && !up.Options.Beside(), waits && f.holdsNeighbour(up, m.Member):
		return f.newWait("maintenance", key, up.ID, since, "", m.Member)
	case gaveUp && f.holdsNeighbour(up, m.Member):
		return f.newWait("maintenance-missed", key, up.ID, m.Since, "", m.Member)
	}
	return wait{}
}

// hasSchedule reports whether a run was started by a schedule that still exists.
func (f facts) hasSchedule(up *model.Upgrade) bool {
	scheduled := up.Archive.Hosts.Scheduled
	return scheduled != nil && scheduleNamed(f.schedules, scheduled.Schedule) != nil
}

// holdsNeighbour reports whether a host of a run is held up, and shares a group with the host that is out.
func (f facts) holdsNeighbour(up *model.Upgrade, id string) bool {
	near := f.Estate().Rule(lease.Lease{Run: up}, lease.Seen{}).Neighbours(id)
	return slices.ContainsFunc(up.Members, func(row model.Progress) bool {
		bothVote := !f.Members[id].Observer && !f.Members[row.ID].Observer
		return row.Waits != "" && (near[row.ID] || bothVote)
	})
}

// plainUnit matches the names of units that need no quotes in a command.
var plainUnit = regexp.MustCompile(`^\w[\w@:.-]*$`)

func (f facts) standingBake(up *model.Upgrade, seen model.BakeWait) wait {
	w := f.newWait("bake-fault", "bake/"+up.ID, up.ID, seen.Since, seen.Why, seen.Member)
	if seen.Member != up.Bake.Wait.Member {
		w.key += "/" + seen.Member
	}
	switch {
	case seen.Cause == model.BakeAlert, seen.Cause == model.BakeAlertRepeated: // see alertWaits
		return wait{}
	case seen.Cause == model.BakeApproval:
		waiting := those(hostsOn(f.Picture, ""), func(id string) bool { return len(turn.PlannedUpdates(up, id)) > 0 })
		return f.newWait(model.WaitApproval, "approval/"+up.ID, up.ID, seen.Since, seen.Why, waiting...)
	case seen.Cause == model.BakeNetwork, seen.Cause == model.BakeLosses:
		w.Cause = model.WaitCause(seen.Cause)
		w.Why = "the bake of " + lease.Title(up) + " waits for " + seen.Why
	case f.MaintenanceOf(seen.Member) != nil:
		w.Cause = "maintenance"
	case patch.HasHost(f.Runs, seen.Member) != nil: // that run has the wait, and an undo of this one would not help
		return wait{}
	case seen.Cause == model.BakeSilent:
		w.Cause = "bake-silent"
	case plainUnit.MatchString(seen.Unit):
		w.Cause = "bake-stopped"
		w.names = []string{seen.Unit}
	case seen.Cause == model.BakeDisturbed: // the time of other runs' turns does not count
		for _, other := range f.Runs {
			w.Since = max(w.Since, cmp.Or(other.Member(seen.Member), &model.Progress{}).Since)
		}
	}
	return w
}

// nextOfRun returns the wait before the next step of a run that is at work.
func (f facts) nextOfRun(up *model.Upgrade) wait {
	w := f.newWait("window", up.ID, up.ID, "", "")
	w.names = []string{up.Archive.Hosts.Noun()}
	due := f.now
	if spec.Baking(up) && up.Bake != nil {
		w.Cause = "baking"
		due = due.Add(max(0, spec.BakeTime(up.Options)-up.Bake.Passed-f.age(up.Bake.At)))
	}
	if spec.Baking(up) && up.Options.RequiresApproval() {
		w.Cause = "baking-for-approval"
	}
	if f.Held(up, f.now) {
		w.Cause = "window"
	}
	due = runFree(f.Picture, up, due)
	clockStands := up.Bake != nil && up.Bake.Wait != nil
	if up.Paused != nil || up.Turn != nil || clockStands || !due.After(f.now) {
		w.Cause, w.Why = "working", report.Waiting(f.Picture, up).What
		return w
	}
	w.Until = stamp(due)
	return w
}
