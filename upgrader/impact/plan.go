package impact

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	often   = 200 * time.Millisecond // between two rounds of probes through a member, by one other
	few     = 3                      // members: more are probed as often as these all together, see shared
	closely = 50 * time.Millisecond  // between new connections to a member that is about to be out: it may be back soon
	calm    = 5                      // times as long while no member is upgraded
	probers = 2                      // of each member: one may be out itself
)

// plan is whom this member probes for a run of an upgrade.
type plan struct {
	upgrade string
	run     int
	every   time.Duration // 0: nobody now
	report  time.Duration // between two reports
	leaving string        // id of one of the members that is about to be out, which is probed closely
	ownTurn bool          // the turn is this member's
	members []model.Member
}

// tick is how often there is one to be probed.
func (p plan) tick() time.Duration {
	if p.leaving != "" {
		return closely
	}
	return p.every
}

func (p plan) sameRun(q plan) bool { return p.upgrade == q.upgrade && p.run == q.run }

// planOf is for member self; open is whether members may be upgraded now, by the window of the run.
func planOf(p ledger.Picture, self string, open bool) plan {
	up := p.Record()
	if up == nil || up.Member(self) == nil || fsm.Gate(fsm.OpUpgradeProbed, p.Cluster) != nil {
		return plan{}
	}
	made := plan{upgrade: up.ID, run: up.Runs, every: pace(up, open), report: shared(reportEvery, up)}
	if made.every == 0 {
		return made
	}
	turn := rollout.TurnOf(up)
	made.ownTurn = turn != nil && turn.ID == self
	for _, id := range next(up, self) {
		if turn != nil && turn.ID == id && turn.Step == model.StepLeaving {
			made.leaving = id
		}
		if m, there := p.Members[id]; there {
			made.members = append(made.members, m)
		}
	}
	return made
}

// pace is how often each member is probed by one other; 0 is never: nothing is changed, or
// the upgrade waits for a person or for its window.
func pace(up *model.Upgrade, open bool) time.Duration {
	every := shared(often, up)
	rolls := up.Phase == model.PhaseRolling || up.Phase == model.PhaseReverting
	switch {
	case up.Turn != nil:
		return every
	case !rollout.UnderWay(up), up.Paused != nil, up.Phase == model.PhaseRolling && !open:
		return 0
	case rolls:
		return every
	}
	return calm * every
}

// shared is how often each member does what few do every d. Every write is applied by every member:
// what the members of a large cluster do together must not be more.
func shared(d time.Duration, up *model.Upgrade) time.Duration {
	return d * time.Duration(max(len(up.Members), few)) / few
}

// next are the members that follow self in a ring of all that take part.
func next(up *model.Upgrade, self string) []string {
	var ring []string
	for _, row := range up.Members {
		if rollout.Included(row) {
			ring = append(ring, row.ID)
		}
	}
	slices.Sort(ring)
	at := slices.Index(ring, self)
	if at < 0 {
		return nil
	}
	return slices.Concat(ring[at+1:], ring[:at])[:min(probers, len(ring)-1)]
}
