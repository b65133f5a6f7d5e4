package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// Who is next: observers, then voters, each in the order of their names (Rows), and whoever
// leads last. When only the leader waits it hands over to a member that is through, and goes
// then; only a leader that is the only voter goes while it leads. A rollback has the same order
// and the same care.

// Finished reports whether a member is through with the way forward.
func Finished(p model.Progress) bool { return p.Step == model.StepDone || p.Step == model.StepSkipped }

// YetToGo: it waits for a turn, in the direction that the phase has.
func (v Situation) YetToGo(p model.Progress) bool {
	switch v.U.Phase {
	case model.PhaseReverting:
		return p.Step == model.StepReverting
	case model.PhaseFailed:
		return v.onNewStill(p)
	}
	return p.Step == model.StepWaiting
}

// onNewStill: its attempt failed, and it runs the new image all the same, or its
// rollback was interrupted (S5).
func (v Situation) onNewStill(p model.Progress) bool {
	if v.U.NoReturn != nil || v.U.Back == model.BackFailed || p.Image == "" || p.Attempt-p.Before >= 2*Attempts {
		return false
	}
	return p.Step == model.StepReverting || p.Step == model.StepFailed && v.Members[p.ID].Image == v.image(p.ID) && p.Image != v.image(p.ID)
}

// waiting is the first member, other than the one who leads, that has yet to go. For a service
// it is the next host, which may be this one.
func (v Situation) waiting() *model.Progress {
	if v.U.OfServices() {
		return v.nextHost()
	}
	var voter *model.Progress
	for i := range v.U.Members {
		p := &v.U.Members[i]
		switch {
		case !v.YetToGo(*p) || p.ID == v.Me:
		case !slices.Contains(v.Voters, p.ID):
			return p
		case voter == nil:
			voter = p
		}
	}
	return voter
}

func (v Situation) selfWaiting() bool {
	p := v.U.Member(v.Me)
	return p != nil && v.YetToGo(*p) && !v.U.OfServices()
}

// free: a member may go now. Going back does not wait for a window.
func (v Situation) free() bool {
	open := v.Open || v.U.Phase == model.PhaseReverting || v.U.Phase == model.PhaseFailed
	return v.turn == nil && !Called(v) && open && !HeldAtPoint(v.whole)
}

// near is how long before its turn a member begins to ask its clients for new connections.
const near = 10 * time.Second

// Near reports whether the turn of this member may come within moments, by what the members
// before it take at least.
func Near(u *model.Upgrade, s Observed) bool {
	v := Look(u, s)
	p := u.Member(v.Me)
	if p == nil || u.OfServices() || !v.YetToGo(*p) || Called(v) || !v.Open || u.Phase != model.PhaseChecking && u.Phase != model.PhaseRolling && u.Phase != model.PhaseReverting {
		return false
	}
	before := 0
	for _, other := range u.Members {
		if v.YetToGo(other) && other.ID != v.Me {
			before++
		} else if other.ID == v.Me && !v.Leading {
			before = max(0, before-1) // one of them may lead, and goes last
			break
		}
	}
	return time.Duration(before)*u.Options.Probation < near
}

func otherWaits(v Situation) bool { return v.free() && v.waiting() != nil }

func selfWaits(v Situation) bool { return v.free() && v.waiting() == nil && v.selfWaiting() }

func aloneWaits(v Situation) bool { return selfWaits(v) && len(v.Voters) == 1 }

// otherMayGo: a member goes only when all are well, hold the same records and the
// others can write without it. One that is down is out already, and could not take
// its turn.
func otherMayGo(v Situation) bool {
	if v.U.OfServices() {
		return otherWaits(v) && v.objection(v.waiting().ID) == ""
	}
	return otherWaits(v) && len(v.silent()) == 0 && len(v.Apart) == 0 && v.short() == ""
}

// silent are the members, beside this one, that have not answered in this wait.
func (v Situation) silent() (ids []string) {
	for _, p := range v.U.Members {
		if Included(p) && p.ID != v.Me && !v.Answered[p.ID] {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// short says, with the numbers, that too few voters would be left to write while
// the next member restarts; "" is enough. One voter or two can never do without
// one (S16), and an operator may accept it.
func (v Situation) short() string {
	next := v.waiting()
	if next == nil || slices.Contains(v.U.Options.Ignore, model.IgnoreQuorum) || !slices.Contains(v.Voters, next.ID) {
		return ""
	}
	return v.lacking(next.ID).Short(len(v.Voters), v.name(next.ID))
}

// lacking are the voters, beside this one and the next, that take no part now.
func (v Situation) lacking(next string) (l Lacking) {
	for _, id := range v.Voters {
		if id != v.Me && id != next && !v.Answered[id] {
			_, up := v.Answered[id]
			l.Add(v.name(id), up)
		}
	}
	return l
}

// Lacking are voters that take no part now, by name.
type Lacking struct {
	Down    []string // they do not answer
	Unready []string // they do, and are not ready, as after a start
}

// Add adds one; up is that it answers.
func (l *Lacking) Add(name string, up bool) {
	if up {
		l.Unready = append(l.Unready, name)
	} else {
		l.Down = append(l.Down, name)
	}
}

// Short is Missing for an upgrade: it has to go on in a cluster of one or two voters, which
// can never do without one (S16).
func (l Lacking) Short(voters int, next string) string {
	if voters <= 2 {
		return ""
	}
	return l.Missing(voters, next)
}

// Missing says, with the numbers, that too few of the voters would be left to write while next
// restarts; "" is enough.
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

// Help is what has them take part again.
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

// next is whom grant gives the turn.
func (v Situation) next() *model.Progress {
	if p := v.waiting(); p != nil {
		return p
	}
	return v.U.Member(v.Me)
}

// successor is the member to hand leadership to: a voter that is through, another one
// at each further try.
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

// oneOf is a voter other than this member that fits, another one at each try.
func (v Situation) oneOf(fits func(model.Progress) bool) string {
	var heirs []string
	for _, p := range v.U.Members {
		if fits(p) && p.ID != v.Me && slices.Contains(v.Voters, p.ID) {
			heirs = append(heirs, p.ID)
		}
	}
	if len(heirs) == 0 {
		return ""
	}
	return heirs[v.Tries%len(heirs)]
}
