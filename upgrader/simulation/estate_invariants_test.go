package simulation

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/report"
)

// The invariants of an estate use the world's own clusters and budget, and nothing of package lease.

// owner has taken a host out.
type owner struct {
	id     string
	beside bool // it has an option that allows others
	apart  bool // it keeps racks apart
}

func ownersIn(s state) map[string][]owner {
	all := map[string][]owner{}
	for _, up := range s.Runs {
		o := up.Options.More
		for _, t := range up.Turns() {
			all[t.Member] = append(all[t.Member], owner{id: up.ID, beside: o["on"]+o["parallel"]+o["first"] != "", apart: o["apart"] != ""})
		}
	}
	for _, m := range s.Maintenances {
		all[m.Member] = append(all[m.Member], owner{id: m.Member, beside: m.Beside})
	}
	if s.Restarting != "" {
		all[s.Restarting] = append(all[s.Restarting], owner{id: "restart"})
	}
	return all
}

func (w *world) checkEstateCommand(before state) {
	if w.judge != nil {
		w.judge.noteWithheld()
	}
	old, now := ownersIn(before), ownersIn(w.state)
	for id, owners := range now {
		if len(owners) > 1 {
			w.fail("%s has two owners", id)
		}
		if old[id] == nil && w.pipelines == nil { // checkTeamsCommand has their rule
			w.checkNewLease(w.member(id), now)
		}
	}
	for _, up := range w.Runs {
		if was := before.ByID(up.ID); was != nil && up.Archive.Hosts != nil {
			w.checkEstateRun(was, up)
		}
	}
}

func (w *world) checkNewLease(m *member, all map[string][]owner) {
	own, inCluster := all[m.id][0], 1
	for id, owners := range all {
		other := w.member(id)
		switch {
		case other == m:
		case !own.beside && owners[0].id != own.id:
			w.fail("%s goes beside %s without an option", m.id, id)
		case (own.apart || owners[0].apart) && m.index%4 == other.index%4:
			w.fail("%s and %s are in one rack", m.id, id)
		case len(m.instances)+len(other.instances) == 0 && !own.apart:
			w.fail("%s and %s have no known service", m.id, id)
		case len(m.instances) > 0 && len(other.instances) > 0 && m.instances[0].cluster == other.instances[0].cluster:
			inCluster++
		}
	}
	if inCluster > w.budget {
		w.fail("with %s, its cluster is over its budget", m.id)
	}
}

func (w *world) checkEstateRun(old, up *model.Upgrade) {
	count := func(steps ...model.Step) int {
		return len(lists.Without(up.Members, func(p model.Progress) bool { return !slices.Contains(steps, p.Step) }))
	}
	parallel, _ := strconv.Atoi(cmp.Or(up.Options.More["parallel"], "1"))
	for _, t := range up.Turns() {
		switch was := old.TurnOf(t.Member); {
		case was != nil && was.Claimed == t.Claimed:
		case count(model.StepFailed) > 0, up.Paused != nil, up.Stop:
			w.fail("%s begins after a failure, a pause or a stop", t.Member)
		case len(up.Turns()) > parallel, len(up.Turns()) > 1 && count(model.StepDone) == 0:
			w.fail("%d hosts of one run are out", len(up.Turns()))
		case w.judge != nil:
			w.judge.checkTurn(up, w.member(t.Member))
		case !slices.Contains(up.Options.First, t.Member):
			w.checkBaked(up)
		}
	}
	if up.Phase == model.PhaseFinished && count(model.StepDone, model.StepSkipped) < len(up.Members) {
		w.fail("a run has finished without one of its hosts")
	}
}

func (w *world) checkBaked(up *model.Upgrade) {
	bake, _ := time.ParseDuration(up.Options.More["bake"])
	for _, id := range up.Options.First {
		row := up.Member(id)
		if row == nil { // it was removed
			continue
		}
		settled, _ := time.Parse(time.RFC3339, row.Settled)
		if row.Step != model.StepSkipped && (row.Step != model.StepDone || time.Since(settled) < bake) {
			w.fail("a host follows before %s has baked", id)
		}
	}
}

// checkEstateStop requires that the cluster of a serving instance can spare it.
func (w *world) checkEstateStop(in *instance) {
	w.checkHolds(in.host, "stops db")
	if !in.healthy() || time.Since(in.ill) < lag {
		return
	}
	down := 1
	for _, other := range w.peers(in) {
		if other != in && !other.healthy() && time.Since(other.well) > lag {
			down++
		}
	}
	switch {
	case down > w.budget:
		w.fail("%s stops db, and its cluster is over its budget", in.host.id)
	case w.has(0, manifest.Prepare) && !in.prepared:
		w.fail("%s stops db, and its cluster is not prepared", in.host.id)
	case !in.drained:
		w.fail("%s stops db without a drain", in.host.id)
	case in.leads && time.Since(in.elected) > lag && len(w.peers(in)) > 1:
		w.fail("%s stops the leader of its cluster", in.host.id)
	}
}

func (w *world) checkEstateReboot(m *member) {
	w.checkHolds(m, "reboots")
	if !w.votes(m) {
		return
	}
	w.checkQuorum(m)
	for _, other := range w.members[:w.voters] {
		if other != m && (other.rebooting || !other.shutsDown.IsZero() || w.MaintenanceOf(other.id) != nil) {
			w.fail("the voters %s and %s are out together", m.id, other.id)
		}
	}
}

// checkRunsExplained requires that every open run has a time limit, or says what it waits for.
func (w *world) checkRunsExplained() {
	for _, up := range w.Runs {
		wait := report.Waiting(w.Picture, up)
		if wait != nil && wait.Why == "" && wait.Until == "" && !wait.ForOperator() {
			w.fail("%s waits without a reason for %s", w.alias(up.ID), wait.What)
		}
	}
}
