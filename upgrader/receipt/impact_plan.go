package receipt

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	baseInterval = 200 * time.Millisecond // between rounds of probes from one member to another
	baseSize     = 3                      // larger clusters keep the total probe rate of this many members; see scaled
	fastInterval = 50 * time.Millisecond  // between connections to a restarting member, which may be back quickly
	idleFactor   = 5                      // slowdown while no member is being upgraded
	probers      = 2                      // per member, because one of them may be down itself
	// largeSize is the number of members above which an observer is probed only in its turn. Every member must store each
	// probe's write, and the others' turns do not affect an observer more than a voter.
	largeSize = 16
)

// plan lists the members that this member probes during a run of an upgrade.
type plan struct {
	upgrade string
	run     int
	every   time.Duration // 0 disables probing
	report  time.Duration // between two reports
	first   time.Duration // before the first report
	leaving []string      // ids of the targets that are about to restart and are probed more often
	turns   int           // open turns, at least 1; they share the rate of writes of one turn
	ownTurn bool          // this member has the turn
	members []model.Member
}

// tick returns the interval between probe rounds.
func (p plan) tick() time.Duration {
	if len(p.leaving) > 0 {
		return fastInterval
	}
	return p.every
}

func (p plan) sameRun(q plan) bool { return p.upgrade == q.upgrade && p.run == q.run }

// planOf returns the plan for member self. open reports whether the run's window is open.
func planOf(p ledger.Picture, self string, open bool) plan {
	up := p.OwnOrRelease()
	if up == nil || up.Member(self) == nil {
		return plan{}
	}
	made := plan{upgrade: up.ID, run: up.Runs, every: probeInterval(up, open), report: scaled(reportEvery, up)}
	if made.every == 0 {
		return made
	}
	made.ownTurn = up.TurnOf(self) != nil
	made.turns = 1 + len(up.MoreTurns)
	large := len(up.Members) > largeSize
	if large { // spread the members' reports evenly
		made.first = made.report / time.Duration(len(up.Members)) * time.Duration(slices.IndexFunc(up.Members, func(row model.Progress) bool { return row.ID == self }))
	}
	for _, id := range targetsOf(up, self) {
		holder := up.TurnOf(id) != nil
		if holder && up.Member(id).Step == model.StepLeaving {
			made.leaving = append(made.leaving, id)
		}
		if m, there := p.Members[id]; there && (holder || !large || !m.Observer) {
			made.members = append(made.members, m)
		}
	}
	return made
}

// probeInterval returns the interval between probes of one target. It is 0 (never) if no upgrade is running,
// or it is paused or outside its window.
func probeInterval(up *model.Upgrade, open bool) time.Duration {
	every := scaled(baseInterval, up)
	rolls := up.Phase == model.PhaseRolling || up.Phase == model.PhaseReverting
	switch {
	case up.Turn != nil:
		return every
	case !rollout.UnderWay(up), up.Paused != nil, up.Phase == model.PhaseRolling && !open:
		return 0
	case rolls:
		return every
	}
	return idleFactor * every
}

// scaled lengthens the interval d for clusters above baseSize. Every member applies every write, so the total
// rate must not grow with the cluster.
func scaled(d time.Duration, up *model.Upgrade) time.Duration {
	return d * time.Duration(max(len(up.Members), baseSize)) / baseSize
}

// targetsOf returns the members that self probes: the next ones in the ring of participants, and its share of a wave.
func targetsOf(up *model.Upgrade, self string) (ids []string) {
	ring := ringOf(up)
	inWave := waveProbers(up, ring)
	for _, id := range following(ring, self) {
		if inWave[id] == "" {
			ids = append(ids, id)
		}
	}
	for _, id := range ring {
		if inWave[id] == self {
			ids = append(ids, id)
		}
	}
	return ids
}

// Probers returns the members that probe a member.
func Probers(up *model.Upgrade, member string) []string {
	ring := ringOf(up)
	if prober := waveProbers(up, ring)[member]; prober != "" {
		return []string{prober}
	}
	slices.Reverse(ring)
	return following(ring, member)
}

// waveProbers returns the prober of each member of a wave: the nearest member before it in the ring that does not restart with it.
func waveProbers(up *model.Upgrade, ring []string) map[string]string {
	if len(up.MoreTurns) == 0 {
		return nil
	}
	proberOf := map[string]string{}
	for _, turn := range up.Turns() {
		proberOf[turn.Member] = ""
	}
	outside := ""
	for _, id := range slices.Concat(ring, ring) { // twice, because the ring may begin within the wave
		if _, inWave := proberOf[id]; inWave {
			proberOf[id] = outside
		} else {
			outside = id
		}
	}
	return proberOf
}

func ringOf(up *model.Upgrade) (ring []string) {
	for _, row := range up.Members {
		if rollout.Included(row) {
			ring = append(ring, row.ID)
		}
	}
	slices.Sort(ring)
	return ring
}

func following(ring []string, self string) []string {
	at := slices.Index(ring, self)
	if at < 0 {
		return nil
	}
	return slices.Concat(ring[at+1:], ring[:at])[:min(probers, len(ring)-1)]
}
