package hosts

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// illInstance is an instance that was announced as unhealthy, and still is.
type illInstance struct {
	model.TroubledHost
	service, since string
}

func (in illInstance) describe() string { return in.service + " is not healthy on " + in.Name }

// illInstances leaves out the hosts in a turn or a maintenance, and those that have just recovered, whose troubles stay open for a while.
func illInstances(p ledger.Picture, troubles fsm.Troubles) (all []illInstance) {
	for _, t := range troubles.Open {
		for _, h := range t.Hosts {
			in := p.Members[h.ID].Instance(t.Service)
			_, isOut := p.Estate().Of(h.ID)
			if t.Type == model.NoticeServiceUnhealthy && h.Ended == "" && !isOut && in != nil && !in.Healthy {
				all = append(all, illInstance{h, t.Service, t.Since})
			}
		}
	}
	return all
}

func (in illInstance) undoCall(up *model.Upgrade) model.OperatorCall {
	return model.OperatorCall{Key: "ill/" + up.ID, Run: up.ID, Command: undoCommand(up.ID),
		Cause: in.describe() + " after " + lease.Title(up) + ": repair it, or take the patch back"}
}

// illAfterTurn returns a call if a patch has hosts left, and a service has become unhealthy on a host that could undo it. A bake
// and a failed host have calls of their own.
func illAfterTurn(up *model.Upgrade, ill []illInstance) []model.OperatorCall {
	if !hostrun.Updates(up) || up.Phase == model.PhaseFinished || dispatch.Baking(up) || hostrun.NeedsOperator(up) {
		return nil
	}
	for _, in := range ill {
		row := up.Member(in.ID)
		if row != nil && row.Step == model.StepDone && !row.Verified && hostrun.UndoWouldHelp(up, *row) {
			return []model.OperatorCall{in.undoCall(up)}
		}
	}
	return nil
}

// illScheduledHost returns a call if a schedule cannot patch a host for an unhealthy service, which also holds up that service's
// other hosts. A bake has calls of its own, and a run that accepts unhealthy hosts may be the repair.
func (s *Service) illScheduledHost(p ledger.Picture, schedules []model.PatchScheduleStatus, ill []illInstance) ([]model.OperatorCall, error) {
	var scheduled []string
	for _, status := range schedules {
		first, others := hostsOf(p, status.PatchSchedule)
		scheduled = slices.Concat(scheduled, first, others)
	}
	for _, in := range ill {
		repairs := func(up *model.Upgrade) bool {
			return up.Status() == "working" && up.Member(in.ID) != nil && slices.Contains(up.Options.Ignore, model.IgnoreUnhealthy)
		}
		bakes := func(up *model.Upgrade) bool { return dispatch.Baking(up) && slices.Contains(up.Options.First, in.ID) }
		if !slices.Contains(scheduled, in.ID) || slices.ContainsFunc(p.Runs(), repairs) || slices.ContainsFunc(p.Runs(), bakes) {
			continue
		}
		runs, err := fsm.Read(s.Records, (*fsm.View).AllRuns)
		if err != nil {
			return nil, err
		}
		call := model.OperatorCall{Key: "unhealthy/" + in.ID, Command: "theseus service show " + in.service,
			Cause: in.describe() + ", so its schedule cannot patch that host: start or repair it"}
		if up := in.recentPatch(runs); up != nil {
			call = in.undoCall(up)
		}
		call.Cause += "; if a newer version cures it, use `theseus host patch --only PACKAGE --ignore unhealthy`"
		return []model.OperatorCall{call}, nil
	}
	return nil, nil
}

// patchEffectTime is for how long after its turn a patch is a likely cause of a host's fault.
const patchEffectTime = 7 * 24 * time.Hour

// recentPatch returns the last run that has changed the host's packages, if it is a patch from shortly before the fault that can be undone.
func (in illInstance) recentPatch(runs []model.Upgrade) *model.Upgrade {
	var last *model.Upgrade
	var turn model.Progress
	for _, up := range runs {
		if row := up.Member(in.ID); row != nil && len(hostrun.Installed(*row)) > 0 && row.Settled > turn.Settled {
			last, turn = &up, *row
		}
	}
	if last == nil || !hostrun.UndoWouldHelp(last, turn) {
		return nil
	}
	if after := timetext.Stored(in.since).Sub(timetext.Stored(turn.Claimed)); after < 0 || after > patchEffectTime {
		return nil
	}
	return last
}
