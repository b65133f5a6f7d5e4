package report

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// This file describes a try that has ended by its own record, so that the description stays true.

// PastProfile renders a run of the history in the form of the tracking profile.
func PastProfile(p ledger.Picture, up model.Upgrade) model.Profile {
	r := PastView(p, up)
	r.Actions = []view.Action{}
	return r.Profile()
}

// PastView is like View for a run of the history. Of the present it takes only the members' names, what calls a person, and
// the undos among p.Past.
func PastView(p ledger.Picture, up model.Upgrade) view.Run {
	then := ledger.Picture{Former: namesOnly(p.Shown()), LeftOut: p.LeftOut}
	then.Members = then.Former
	ended := up
	ended.Phase = model.Phase(pastStatus(up)) // a stopped run keeps its last phase
	ended.Rollback = ""
	ended.Paused = nil

	r := recordedView(then, &ended)
	r.Past = true
	r.Outcome = pastOutcome(up)
	r.AskedBy = askedBy(&up)
	r.FinalState = pastFinal(up, then.Former)
	r.Issues = []string{}
	r.NeedsOperator = isCalled(p, &up) || leftOwed(p, &up)
	r.TakenBack = takenBack(p, &up)
	if up.Back != model.BackDone {
		r.Causes = haltCauses(up.Outage)
	}
	for i, n := range r.Nodes {
		row := *service.ShownPass(&ended).Member(n.ID)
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

// takenBack returns the mark of a patch that an undo among p.Past has taken back, or nil.
func takenBack(p ledger.Picture, run *model.Upgrade) *model.TakenBack {
	mark := patch.TakenBackMark(run, p.Past)
	if mark == nil {
		return nil
	}
	mark.Hosts = shownNames(p, mark.Hosts)
	mark.Mark = "taken back"
	if !mark.Whole {
		mark.Mark += " in part"
	}
	return mark
}

// orderers names who has started a run, if that is known, and who has staged it if that is somebody else.
func orderers(up *model.Upgrade) string {
	if up.StartedBy == "" || up.StartedBy == up.By {
		return up.By
	}
	return up.StartedBy + " (staged by " + up.By + ")"
}
