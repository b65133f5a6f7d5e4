package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
)

// hostsToGo returns the waiting hosts of the current pass in the order of the run's kind, and then by name.
func (v Situation) hostsToGo() (rows []*model.Progress) {
	if !v.kind().TakesHost && v.U.Pass == "" {
		return nil
	}
	for i, p := range v.U.Members {
		if v.YetToGo(p) {
			rows = append(rows, &v.U.Members[i])
		}
	}
	k, survey := v.kind(), v.survey()
	slices.SortStableFunc(rows, func(a, b *model.Progress) int { return k.Order(v.U, survey, *a, *b) })
	return rows
}

// nextInOrder returns those of hostsToGo that need not wait for another. Runs that select their hosts have an order only
// within each cluster.
func (v Situation) nextInOrder() (rows []*model.Progress) {
	hosts := v.hostsToGo()
	k, survey := v.kind(), v.survey()
	byCluster := v.U.Options.Beside() && k.HasPasses
	for i, p := range hosts {
		precedes := func(other *model.Progress) bool {
			return k.Order(v.U, survey, *other, *p) < 0 && !(byCluster && apart(v.Members, v.U.Pass, p.ID, other.ID))
		}
		if !byCluster && precedes(hosts[0]) {
			break
		}
		if !byCluster || !slices.ContainsFunc(hosts[:i], precedes) {
			rows = append(rows, p)
		}
	}
	return rows
}

// nextHost returns the first of nextInOrder that is not held up, or else the first of all. It is nil if no host waits.
func (v Situation) nextHost() *model.Progress {
	hosts := v.nextInOrder()
	if len(hosts) == 0 {
		return nil
	}
	byCluster := v.U.Options.Beside() && v.kind().HasPasses
	rule := v.rule()
	for _, p := range hosts {
		if rule.Hold(p.ID, false).Why == "" && (!byCluster || v.objection(p.ID) == "") {
			return p
		}
	}
	return hosts[0]
}

func (v Situation) rule() lease.Rule { return v.Estate.Rule(lease.Lease{Run: v.whole}, lease.Seen{}) }

// leaseObjection returns why other runs or a maintenance keep a host from its turn, or "".
func (v Situation) leaseObjection(id string) string {
	return v.rule().Hold(id, false).Why
}

// peers returns the rows whose health matters for a host's turn: all of the pass or, with Options.Beside, those of its
// cluster. A host of that cluster that the run does not select gets a row for this purpose.
func (v Situation) peers(id string) []model.Progress {
	if !v.U.Options.Beside() {
		return v.U.Members
	}
	rows := slices.Clone(v.U.Members)
	for _, other := range slices.Sorted(maps.Keys(v.Members)) {
		if v.U.Options.Selects(other) || v.Members[other].Instance(v.U.Pass) == nil {
			continue
		}
		row := model.Progress{ID: other}
		if slices.Contains(v.U.Options.Exclude, other) {
			row.Step = model.StepExcluded
		}
		rows = append(rows, row)
	}
	return slices.DeleteFunc(rows, func(p model.Progress) bool { return apart(v.Members, v.U.Pass, id, p.ID) })
}

// turnMayRepair reports whether a host's instance is unhealthy and its turn may repair it.
func (v Situation) turnMayRepair(id string) bool {
	healthy, up := v.Answered[id]
	return up && !healthy && (v.goesBack(id) || v.U.Phase == model.PhaseFinished || service.AcceptsUnhealthy(v.U))
}

// objection returns why a host's instance may not be stopped now, or "". Stopping an already unhealthy
// instance does not reduce availability, so the other hosts do not matter if the turn may repair it.
func (v Situation) objection(id string) string {
	if v.turnMayRepair(id) {
		return ""
	}
	var why []string
	for _, p := range v.peers(id) {
		spared := !Included(p) && (service.HasCommand(v.U, v.U.Pass, manifest.SafeToStop) || slices.Contains(v.U.Options.Ignore, model.IgnoreQuorum))
		if !v.Answered[p.ID] && !spared {
			why = append(why, v.describeUnhealthy(p.ID))
		}
	}
	if len(why) == 0 {
		return rivals(v.Members, v.U.Pass, id, v.Leaders)
	}
	return strings.Join(why, "; ")
}

// describeUnhealthy describes an unhealthy instance, or a member that does not answer.
func (v Situation) describeUnhealthy(id string) string {
	if _, up := v.Answered[id]; up {
		return fmt.Sprintf("%s is not healthy on %s: %s", v.U.Pass, v.name(id), v.Reasons[id])
	}
	if host, member := v.Members[id]; member && host.Instance(v.U.Pass) == nil {
		return fmt.Sprintf("%s was released on %s: adopt it there again, or stop with `%s`",
			v.U.Pass, v.name(id), kind.Command(v.U, "unstage"))
	}
	return fmt.Sprintf("%s does not answer, so the health of its %s is unknown: start theseusd there, or remove it with `theseus system ha remove %[1]s`", v.name(id), v.U.Pass)
}

// Objection returns why the member with the turn must give it up, based on a survey made after its claim. It
// returns "" if the member may stop its instance.
func Objection(u *model.Upgrade, s Observed) string {
	v := Look(u, s)
	if v.inWaves() {
		return v.waveObjection()
	}
	othersWait := v.any(func(p model.Progress) bool {
		return p.ID != v.Me && v.YetToGo(p) && !apart(v.Members, v.U.Pass, v.Me, p.ID)
	})
	if slices.Contains(v.Leaders, v.Me) && v.Answered[v.Me] && othersWait {
		return "it leads " + v.U.Pass + " by now, and goes last"
	}
	return v.objection(v.Me)
}
