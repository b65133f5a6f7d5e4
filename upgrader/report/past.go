package report

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/runview"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file describes a try that has ended by its own record, so that the description stays true.

// PastProfile renders a run of the history in the form of the tracking profile.
func PastProfile(p ledger.Picture, up model.Upgrade) model.Profile {
	return ProfileOf(PastView(p, up), []Action{})
}

// PastView is like View for a run of the history. Of the present it takes only the members' names, the calls, and the undos
// among p.Past.
func PastView(p ledger.Picture, up model.Upgrade) runview.Run {
	then := ledger.Picture{Former: namesOnly(p.Shown()), LeftOut: p.LeftOut}
	then.Members = then.Former
	ended := up
	ended.Phase = model.Phase(pastStatus(up)) // a stopped run keeps its last phase
	ended.Rollback = ""
	ended.Paused = nil
	then.Upgrade = &ended

	r := recordedView(then)
	r.Past = true
	r.Outcome = pastOutcome(up)
	r.AskedBy = askedBy(&up)
	r.FinalState = pastFinal(up, then.Former)
	r.Issues = []string{}
	r.NeedsOperator = isCalled(p, &up)
	r.TakenBack = takenBack(p, &up)
	if up.Back != model.BackDone {
		r.Causes = haltCauses(up.Outage)
	}
	for i, n := range r.Nodes {
		row := *pass.Shown(&ended).Member(n.ID)
		r.Nodes[i].Version = finalVersion(up, row, model.Member{})
		r.Nodes[i].DebVersion = finalDebVersion(up, row)
		r.Nodes[i].Overdue = false
	}
	return r
}

func namesOnly(members map[string]model.Member) map[string]model.Member {
	names := map[string]model.Member{}
	for id, m := range members {
		names[id] = model.Member{ID: id, Name: m.Name, API: m.API}
	}
	return names
}

// takenBack returns the mark of a patch that later undos among p.Past have taken back, or nil. An undo is newer than its
// patch, so the history has it for as long.
func takenBack(p ledger.Picture, patch *model.Upgrade) *model.TakenBack {
	if !hostrun.Updates(patch) {
		return nil
	}
	mark := model.TakenBack{Whole: true}
	var hosts []string
	for _, row := range patch.Members {
		installed := slices.Concat(patch.Kept[row.ID].Packages, hostrun.Installed(row))
		if len(installed) == 0 {
			continue
		}
		undo := firstUndo(p.Past, row, installed)
		if undo == nil {
			mark.Whole = false
			continue
		}
		hosts = append(hosts, row.ID)
		if at := undo.Member(row.ID).Since; at > mark.At {
			mark.Run = undo.ID
			mark.By = cmp.Or(undo.StartedBy, undo.By)
			mark.At = at
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	mark.Hosts = shownNames(p, hosts)
	return &mark
}

// firstUndo returns the first run after a host's turn that has taken one of its updates back, or nil. history has the newest
// run first.
func firstUndo(history []model.Upgrade, turn model.Progress, installed []model.PackageChange) *model.Upgrade {
	for i := range slices.Backward(history) {
		undo := &history[i]
		if !kind.Of(undo).TakesHost || !undo.Archive.Hosts.Undo {
			continue
		}
		row := undo.Member(turn.ID)
		if row == nil || row.Step != model.StepDone || row.Host == nil || row.Claimed < turn.Claimed {
			continue
		}
		for _, gone := range hostrun.Withdrawn(row.Host.Packages) {
			same := func(one model.PackageChange) bool { return one.Name == gone.Name && one.To == gone.To }
			if slices.ContainsFunc(installed, same) {
				return undo
			}
		}
	}
	return nil
}
