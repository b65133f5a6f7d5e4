package hosts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// illFirstHost returns a call if a schedule is refused, and a first host is unhealthy with updates whose bake has not begun.
func (s *Service) illFirstHost(p ledger.Picture, status model.PatchScheduleStatus, troubles fsm.Troubles) ([]model.OperatorCall, error) {
	if status.Last == nil || status.Last.Refusal == "" || earlierPatch(p, status) != nil {
		return nil, nil
	}
	runs, err := fsm.Read(s.Records, (*fsm.View).AllRuns)
	if err != nil {
		return nil, err
	}
	first, _ := hostsOf(p, status.PatchSchedule)
	for _, id := range first {
		run := undoableRun(runs, unbakedPatch(runs, id), id)
		if run == "" || troubles.DownSince(id) != "" { // the last report of a host that is down says nothing
			continue
		}
		for _, in := range p.Members[id].Services {
			if in.Healthy || !strings.Contains(status.Last.Refusal, in.Service) { // a short illness since the refusal does not count
				continue
			}
			return []model.OperatorCall{{Key: "first/" + status.Name, Run: run,
				Cause: in.Service + " is not healthy on " + p.Members[id].Name +
					" after an unfinished patch: repair it, or take the patch back",
				Command: undoCommand(run)}}, nil
		}
	}
	return nil, nil
}

// unbakedPatch returns the ID of the last patch that has changed a host, or "" if that was undone or a bake has passed since.
func unbakedPatch(runs []model.Upgrade, member string) string {
	for _, up := range runs {
		row := up.Member(member)
		switch {
		case row == nil:
		case up.Bake != nil && up.Bake.Over:
			return ""
		case len(hostrun.Installed(*row)) == 0:
		case hostrun.Updates(&up):
			return hostrun.PatchID(&up)
		default:
			return ""
		}
	}
	return ""
}

// undoableRun returns the ID of a run of a patch from which a host has updates that it can undo, or "".
func undoableRun(runs []model.Upgrade, patch, member string) string {
	for _, up := range runs {
		row := up.Member(member)
		if row == nil || !hostrun.Updates(&up) || hostrun.PatchID(&up) != patch {
			continue
		}
		if len(hostrun.Installed(*row)) > 0 && len(hostrun.Undoable(*row.Host)) > 0 {
			return up.ID
		}
	}
	return ""
}

// missedWindow reports whether a schedule could not begin its patch in a second opening either, and the cause may still be there.
func missedWindow(last *model.PatchAttempt, progress fsm.ScheduleProgress) bool {
	if last != nil && last.Missed != "" {
		return last.Wait != nil || last.Refusal == ""
	}
	return last != nil && progress.Trying != "" && progress.Trying != last.Closes && !progress.Ready
}

// stalledSchedule returns a call for a missed window. A refusal must have outlasted one retry.
func stalledSchedule(p ledger.Picture, status model.PatchScheduleStatus, progress fsm.ScheduleProgress, now time.Time) []model.OperatorCall {
	last := status.Last
	if !missedWindow(last, progress) || undoneSince(p, *last) {
		return nil
	}
	if last.Refusal != "" && now.Sub(timetext.Stored(last.At)) < 2*refusalPause {
		return nil
	}
	why := last.Refusal
	if up := p.ByID(last.Upgrade); hostrun.Retriable(up) && hostrun.Purpose(up) == model.PatchRegular {
		why = cmp.Or(why, up.Final)
	}
	endsByItself := func(up *model.Upgrade) bool {
		return hostrun.Is(up) && up.Status() == "working" && up.Paused == nil && strings.Contains(why, target.Short(up.ID))
	}
	call := model.OperatorCall{Key: "schedule/" + status.Name,
		Cause: strings.TrimSpace("the schedule "+status.Name) + " has missed a window, and still cannot patch: " + why}
	switch up := earlierPatch(p, status); {
	case why == "", slices.ContainsFunc(p.Runs(), endsByItself):
		return nil
	case up == nil:
		call.Cause += "; remove that cause, and check with a dry run that the next window will pass"
		call.Command = dryRunCommand(status.PatchSchedule)
	case up.Paused != nil:
		call.Run, call.Command = up.ID, kind.Command(up, "resume")
	default: // a failed run has a call of its own
		return nil
	}
	return []model.OperatorCall{call}
}

// dryRunCommand returns the command that has the findings of a schedule's patch.
func dryRunCommand(s model.PatchSchedule) string {
	o := cmp.Or(s.Options, &model.PatchOptions{})
	return "theseus host patch --dry-run" + flagWith("on", o.On) + flagWith("exclude", o.Exclude...) +
		flagWith("first", o.First) + flagWith("bake", o.Bake) + flagWith("parallel", o.Parallel) + flagWith("apart", o.Apart) +
		flagWith("ignore", o.Ignore...) + flagIf("security", s.Security) + flagIf("no-reboot", s.NoReboot) +
		flagIf("restart-others", s.RestartOthers)
}
