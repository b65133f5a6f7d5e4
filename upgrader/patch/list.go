package patch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// CollectReports has the hosts record their latest changes, so that Patching is right at once after a patch or an enable.
func (s *Service) CollectReports(ctx context.Context) {
	p, err := s.Look()
	if err != nil { // Patching reports it
		return
	}
	troubles, _ := fsm.Read(s.Records, (*fsm.View).Troubles) // without them, a member that is down costs a short wait
	members := maps.Clone(p.Members)
	maps.DeleteFunc(members, func(id string, _ model.Member) bool { return troubles.DownSince(id) != "" })
	s.Agents.CollectReports(ctx, members)
}

// ListOn asks the members about the hosts that a selector matches, and returns those by name. "" selects all.
// quick is as in turn.Inventory.QuickStatuses.
func (s *Service) ListOn(ctx context.Context, selector string, quick bool) ([]model.Host, error) {
	p, err := s.Look()
	if err != nil {
		return nil, err
	}
	var others []string
	if selector != "" {
		selected, err := label.Select(selector, p.Members, p.Labels)
		if err != nil {
			return nil, model.Problemf(model.Refused, "option on: %v", err)
		}
		others = slices.Collect(maps.Keys(p.Without(selected...).Members))
	}
	ask := s.Agents.Statuses
	if quick {
		ask = s.Agents.QuickStatuses
	}
	statuses := ask(ctx, p.Without(others...).Members)
	if p, err = s.Look(); err != nil { // read the records again, because the answers may have taken seconds
		return nil, err
	}
	all := []model.Host{}
	for id, m := range p.Without(others...).Members {
		status, answered := statuses[id]
		if !answered {
			status.NeedsReboot, status.Unknown = model.NeedUnknown, "its member does not answer"
		}
		if !answered && quick {
			status.Warnings = []string{"a quick list waits less than a second for a member; --quick=false waits longer"}
		}
		h := model.Host{Name: m.Name, HostStatus: status.HostStatus, Leads: append([]string{}, status.Leads...), Offline: !answered, State: state(p, id, time.Now())}
		switch up := runOf(p, id); {
		case up == nil, p.MaintenanceOf(id) != nil:
		case patchedSince(up, h.Undo):
			h.State = ""
		case failedIn(up, id):
			h.See = "theseus run why " + target.Short(up.ID)
		}
		if h.State == "" && len(status.Unhealthy) > 0 {
			h.State = "unhealthy: " + strings.Join(status.Unhealthy, ", ")
		}
		h.NeedsRestart = append([]string{}, h.NeedsRestart...)
		h.Labels = p.Labels[id]
		h.SharedAddresses = status.Shared
		if m.RootNote != "" {
			h.Warnings = append(slices.Clone(h.Warnings), m.RootNote)
		}
		if m := p.MaintenanceOf(id); m != nil {
			h.Maintenance = shown(*m)
		}
		all = append(all, h)
	}
	slices.SortFunc(all, func(a, b model.Host) int { return natural.Compare(a.Name, b.Name) })
	markShared(all)
	for i, h := range all {
		if h.See != "" {
			all[i].BriefState = h.State
			all[i].State += ": see `" + h.See + "`"
		}
	}
	return all, ctx.Err()
}

// state describes a host's part in a maintenance, or in a run that has not finished successfully. It returns
// "" if there is nothing to report.
func state(p ledger.Picture, id string, now time.Time) string {
	if m := p.MaintenanceOf(id); m != nil {
		step := map[model.MaintenanceStep]string{model.MaintenanceEntering: "enters", model.MaintenanceEntered: "in", model.MaintenanceExiting: "exits"}[shown(*m).Step]
		return strings.TrimSuffix(fmt.Sprintf("%s maintenance by %s (%s): %s", step, m.By, m.Reason, m.Why), ": ")
	}
	up := runOf(p, id)
	if up == nil {
		return ""
	}
	switch row := *up.Member(id); {
	case up.TurnOf(id) != nil:
		since := timetext.Stored(cmp.Or(cmp.Or(row.Host, &model.HostWork{}).Since, row.Since))
		return kind.Of(up).Step(up, row, spec.Unit{}) + " (" + timetext.Span(max(0, now.Sub(since)).Round(time.Second)) + ")"
	case row.Step == model.StepFailed && patch.TakenBack(row):
		return "undone"
	case row.Step == model.StepFailed && !patch.Kind.LeftIll(row):
		return "failed, and healthy again"
	case failedIn(up, id):
		return "failed"
	case rollout.Finished(row) && spec.BakeTimeLeft(up) && slices.Contains(up.Options.First, id):
		return "bakes"
	case rollout.Finished(row):
		return string(row.Step)
	case up.Phase == model.PhaseFailed:
		return "had no turn"
	case up.Phase == model.PhaseChecking:
		return "is being checked"
	case spec.AwaitsApproval(up):
		return "waits for an approval"
	case !spec.DueForTurn(up, row):
		return "waits for the first hosts"
	case kind.Dispatched(up):
		return strings.TrimSuffix("waits: "+cmp.Or(row.Waits, row.Reason), ": ")
	case up.Turn != nil:
		return "waits: " + p.Members[up.Turn.Member].Name + " has the turn"
	case len(p.Maintenances) > 0:
		return "waits: " + p.Members[p.OldestMaintenance().Member].Name + " is in maintenance"
	}
	return "waits"
}

// failedIn reports whether a host's turn in a run has ended in a failure.
func failedIn(up *model.Upgrade, id string) bool {
	row := *up.Member(id)
	failed := row.Step == model.StepFailed || spec.LeftBehind(row)
	return failed && up.TurnOf(id) == nil
}

// patchedSince reports whether a run was undone, and the host has had a later patch.
func patchedSince(up *model.Upgrade, last *model.UndoStatus) bool {
	return patch.Undone(up) && last != nil && last.Patched > up.Ended
}

// runOf returns the unfinished patch or reboot that matters most to a host, or nil: that of its turn, else one in which
// it has failed, else the newest.
func runOf(p ledger.Picture, id string) (found *model.Upgrade) {
	for _, up := range p.Runs {
		switch {
		case !kind.Of(up).TakesHost || up.Phase == model.PhaseFinished || up.Member(id) == nil:
		case up.TurnOf(id) != nil:
			return up
		case found == nil || patch.Kind.LeftIll(*up.Member(id)):
			found = up
		}
	}
	return found
}
