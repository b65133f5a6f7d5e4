package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// Members take their turns in this order: observers, then voters, each by name (see Rows), and the
// leader last. When only the leader is left, it hands over to an upgraded member first. Only a sole
// voter restarts while it leads. A rollback uses the same order and checks.

// Group is a member's place in that order. A lower group goes first.
type Group int

const (
	groupObserver Group = iota
	groupVoter
	groupLeader
)

// GroupOf returns a member's Group.
func GroupOf(votes, leads bool) Group {
	switch {
	case leads:
		return groupLeader
	case votes:
		return groupVoter
	}
	return groupObserver
}

// CanSpareVoter reports whether a cluster with that many voters can write while one of them is down.
func CanSpareVoter(voters int) bool { return voters > 2 }

// Finished reports whether a member was upgraded or skipped.
func Finished(p model.Progress) bool { return p.Step == model.StepDone || p.Step == model.StepSkipped }

// YetToGo reports whether a member waits for a turn in the current direction (upgrade or rollback).
func (v Situation) YetToGo(p model.Progress) bool {
	switch v.U.Phase {
	case model.PhaseReverting:
		return p.Step == model.StepReverting
	case model.PhaseFailed:
		return v.needsRevert(p)
	}
	return p.Step == model.StepWaiting
}

// needsRevert reports whether a member must be reverted after a failure: it failed but runs the new
// image, or its revert was interrupted (S5).
func (v Situation) needsRevert(p model.Progress) bool {
	if v.U.NoReturn != nil || v.U.Back == model.BackFailed || p.Image == "" || p.Attempt-p.Before >= 2*Attempts {
		return false
	}
	u := v.unit(p)
	return p.Step == model.StepReverting || p.Step == model.StepFailed && u.Image == u.Target && p.Image != u.Target
}

// waiting returns the next member to get a turn, other than this one, or nil. In runs where the member with
// the turn hands over its own leadership, the result may also be this member.
func (v Situation) waiting() *model.Progress {
	if !v.kind().RestartsMember {
		return v.nextHost()
	}
	var next *model.Progress
	first := groupLeader
	for i, p := range v.U.Members {
		if group := GroupOf(slices.Contains(v.Voters, p.ID), p.ID == v.Me); group < first && v.YetToGo(p) {
			next, first = &v.U.Members[i], group
		}
	}
	return next
}

func (v Situation) selfWaiting() bool {
	p := v.U.Member(v.Me)
	return p != nil && v.YetToGo(*p) && v.kind().RestartsMember
}

// mayGrant reports whether a turn may be granted now. Reverts ignore the maintenance window. See also Dispatch.
func (v Situation) mayGrant() bool {
	open := v.Open || v.U.Phase == model.PhaseReverting || v.U.Phase == model.PhaseFailed
	return v.turn == nil && !Called(v) && open && !v.Maintenance && !v.Yields && !HeldAtPoint(v.whole) && !kind.Dispatched(v.U)
}

// nearLeadTime is how long before its turn a member starts closing keep-alive connections.
const nearLeadTime = 10 * time.Second

// shortestTurn is about the time of a turn without probation. If it counted as none, all members of a large cluster
// would start their standby watchers at once.
const shortestTurn = 500 * time.Millisecond

// Near reports whether this member's turn may be imminent, judging by the probations of the members
// ahead of it.
func Near(u *model.Upgrade, s Observed) bool {
	v := Look(u, s)
	p := u.Member(v.Me)
	if p == nil || !v.kind().RestartsMember || !v.YetToGo(*p) || Called(v) || !v.Open || len(v.Held) > 0 {
		return false
	}
	if u.Phase != model.PhaseChecking && u.Phase != model.PhaseRolling && u.Phase != model.PhaseReverting {
		return false
	}
	before := 0
	for _, other := range u.Members {
		if v.YetToGo(other) && other.ID != v.Me {
			before++
		} else if other.ID == v.Me && !v.Leading {
			before = max(0, before-1) // one of the members ahead may be the leader, which goes last
			break
		}
	}
	return time.Duration(before/v.limit())*max(u.Options.Probation, shortestTurn) < nearLeadTime
}

func otherWaits(v Situation) bool { return v.mayGrant() && v.waiting() != nil }

func selfWaits(v Situation) bool { return v.mayGrant() && v.waiting() == nil && v.selfWaiting() }

func soleVoterWaits(v Situation) bool { return selfWaits(v) && len(v.Voters) == 1 }

// otherMayGo reports whether the next member may restart: all participants are healthy, their records agree,
// and the rest form a quorum. A member that is down blocks every turn, since one member is then already out
// of service, and it could not take its own turn later.
func otherMayGo(v Situation) bool {
	if !v.kind().RestartsMember {
		return otherWaits(v) && !v.inWaves() && v.obstacle() == ""
	}
	return otherWaits(v) && len(v.silent()) == 0 && len(v.Apart) == 0 && v.quorumShortfall() == ""
}

// silent returns the other participants that have not answered as healthy in this wait.
func (v Situation) silent() (ids []string) {
	for _, p := range v.U.Members {
		if Included(p) && p.ID != v.Me && !v.Answered[p.ID] {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// quorumShortfall describes the lack of a quorum while the next member restarts. It returns "" if there is a
// quorum, if the operator accepts the loss, or with only one or two voters (S16).
func (v Situation) quorumShortfall() string {
	next := v.waiting()
	if next == nil || slices.Contains(v.U.Options.Ignore, model.IgnoreQuorum) || !slices.Contains(v.Voters, next.ID) {
		return ""
	}
	return v.unavailableVoters(next.ID).Short(len(v.Voters), v.name(next.ID))
}

// unavailableVoters returns the unavailable voters, other than this one and next.
func (v Situation) unavailableVoters(next string) (l Lacking) {
	for _, id := range v.Voters {
		if id != v.Me && id != next && !v.Answered[id] {
			_, up := v.Answered[id]
			l.Add(v.name(id), up)
		}
	}
	return l
}

// Lacking lists unavailable voters by name.
type Lacking struct {
	Down    []string // not answering
	Unready []string // answering but not ready, as after a start
}

// Add adds a voter. up is true if it answers.
func (l *Lacking) Add(name string, up bool) {
	if up {
		l.Unready = append(l.Unready, name)
	} else {
		l.Down = append(l.Down, name)
	}
}

// Short is like Missing, but returns "" for one or two voters. Such a cluster can never spare a
// voter, and must still be upgradable (S16).
func (l Lacking) Short(voters int, next string) string {
	if !CanSpareVoter(voters) {
		return ""
	}
	return l.Missing(voters, next)
}

// Missing describes the lack of a quorum while next restarts, or returns "" if enough voters
// remain.
func (l Lacking) Missing(voters int, next string) string {
	left, quorum := voters-1-len(l.Down)-len(l.Unready), voters/2+1
	if left >= quorum {
		return ""
	}
	text := fmt.Sprintf("while %s restarts, %d of %d voters would be left, and a quorum is %d", next, left, voters, quorum)
	var why []string
	for _, one := range []struct {
		names []string
		what  string
	}{{l.Down, "down"}, {l.Unready, "up, but not ready yet"}} {
		if len(one.names) > 0 {
			why = append(why, strings.Join(one.names, ", ")+map[bool]string{true: " is ", false: " are "}[len(one.names) == 1]+one.what)
		}
	}
	if len(why) == 0 {
		return text
	}
	return text + ": " + strings.Join(why, "; ")
}

// Help returns the remedy for the unavailable voters.
func (l Lacking) Help() string {
	var all []string
	if len(l.Down) > 0 {
		all = append(all, "start "+strings.Join(l.Down, ", "))
	}
	if len(l.Unready) > 0 {
		all = append(all, "wait until "+strings.Join(l.Unready, ", ")+map[bool]string{true: " is", false: " are"}[len(l.Unready) == 1]+" ready")
	}
	return strings.Join(all, ", and ")
}

// next returns the member that gets the next turn.
func (v Situation) next() *model.Progress {
	if p := v.waiting(); p != nil {
		return p
	}
	return v.U.Member(v.Me)
}

// successor returns the voter to hand leadership to, among those that need no further turn.
func (v Situation) successor() string {
	return v.oneOf(func(p model.Progress) bool {
		switch v.U.Phase {
		case model.PhaseReverting:
			return p.Step == model.StepReverted
		case model.PhaseFailed:
			return !v.YetToGo(p)
		}
		return Finished(p)
	})
}

// oneOf returns another voter that satisfies fits, or "". Each try picks the next such voter.
func (v Situation) oneOf(fits func(model.Progress) bool) string {
	var candidates []string
	for _, p := range v.U.Members {
		if fits(p) && p.ID != v.Me && slices.Contains(v.Voters, p.ID) {
			candidates = append(candidates, p.ID)
		}
	}
	if len(candidates) == 0 {
		return ""
	}
	return candidates[v.Tries%len(candidates)]
}
