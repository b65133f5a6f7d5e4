package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
)

// This file has the conditions and actions for runs whose turns take a whole host.

// HoldsHost reports whether a host has its turn in a patch or a reboot.
func HoldsHost(u *model.Upgrade) bool { return kind.Of(u).TakesHost && u.Turn != nil && u.Turn.Claimed }

// turnExpired reports whether the leader may end a turn that takes too long.
func turnExpired(v Situation) bool { return overdue(v) && !HoldsHost(v.U) && !kind.Dispatched(v.U) }

// ReturnLimit returns how long a host may take to reboot before an alarm is raised.
func ReturnLimit(o model.Options) time.Duration { return min(15*time.Minute, o.Deadline) }

// HostRows is like Rows for a patch or a reboot. Only the hosts to work on have rows.
func HostRows(up *model.Upgrade, members map[string]model.Member, exclude []string, now string) (rows []model.Progress) {
	k := kind.Of(up)
	only := k.Only(up.Archive)
	for id := range members {
		named := len(only) == 0 || slices.Contains(only, id)
		if !named || slices.Contains(exclude, id) || !up.Options.Selects(id) {
			continue
		}
		row, old := model.Progress{ID: id, Step: model.StepWaiting, Since: now}, up.Member(id)
		first := slices.Contains(up.Options.First, id) // it must try the versions that the others freeze anew
		carryOver(&row, old, old != nil && old.Step == model.StepDone && !first)
		if Finished(row) && old.Host != nil {
			row.Host = new(k.Carried(*old.Host))
		}
		rows = append(rows, row)
	}
	return byName(rows, members)
}

// idleHost returns the first waiting host that needs no turn, or nil.
func (v Situation) idleHost() *model.Progress {
	for i, p := range v.U.Members {
		if p.Step == model.StepWaiting && v.kind().Idle(p) {
			return &v.U.Members[i]
		}
	}
	return nil
}

func hostIdle(v Situation) bool {
	return v.turn == nil && !Called(v) && !v.Maintenance && v.idleHost() != nil
}

func skipIdleHost(v Situation) Action {
	row := *v.idleHost()
	why := "it has nothing to do"
	if spec.LeftBehind(row) {
		why = "it has failed its checks"
	}
	return Action{Op: fsm.OpUpgradeSkip, Body: fsm.UpgradeMember{ID: v.U.ID, Member: row.ID, Note: v.name(row.ID) + ": skipped, " + why}}
}

// goesOnWithout reports whether the run can leave a host behind: it needs another host, and one of its first hosts.
func (v Situation) goesOnWithout(row model.Progress) bool {
	if !spec.LeftBehind(row) || v.all(spec.LeftBehind) {
		return false
	}
	return len(v.U.Options.First) == 0 || len(spec.FirstHosts(v.U)) > 0
}

// windowClosed reports whether a host would begin its turn outside the window. That can happen after a long
// wait for a lock or a safety check.
func windowClosed(v Situation) bool { return v.kind().TakesHost && v.closedTo(v.turn.Member) != "" }

// closedTo says why a host may not begin at this time, or returns "". A blackout or an alert closes its window too.
func (v Situation) closedTo(id string) string {
	switch {
	case !v.Open:
		return "the window has closed"
	case v.Held[id] != "":
		return "it waits for " + v.Held[id]
	}
	return ""
}

func withdrawUntilOpen(v Situation) Action {
	return Action{Op: fsm.OpTurnWithdraw, Body: fsm.TurnRef{ID: v.U.ID, Member: v.turn.Member, Attempt: v.turn.Attempt,
		Note: v.name(v.turn.Member) + ": turn withdrawn: " + v.closedTo(v.turn.Member)}}
}

func noHostLeft(v Situation) bool { return v.kind().TakesHost && len(v.U.Members) == 0 }

func failWithoutHosts(v Situation) Action {
	const final = "all of its hosts were removed from the cluster"
	return v.moveTo(model.PhaseFailed, final, string(model.PhaseFailed)+": "+final)
}

// sharingFindings returns the names of all hosts with the same findings as p. It returns "" unless p is the
// first of those hosts, so that the findings are reported once. In runs other than patches and reboots it
// returns only p's name.
func (v Situation) sharingFindings(p model.Progress) string {
	if !v.kind().TakesHost {
		return v.name(p.ID)
	}
	var names []string
	for _, other := range v.U.Members {
		if slices.Equal(other.Findings, p.Findings) {
			if len(names) == 0 && other.ID != p.ID {
				return ""
			}
			names = append(names, v.name(other.ID))
		}
	}
	return strings.Join(names, ", ")
}

// TurnOrder orders two hosts as a run does.
func TurnOrder(up *model.Upgrade, s Observed, a, b model.Progress) int {
	return kind.Of(up).Order(up, s.survey(), a, b)
}

// HostObjection returns why, according to a survey, a host may not go out of service, or "".
func HostObjection(s Observed, o model.Options, id string) string {
	return strings.Join(append(OwnObjections(s, o, id), OthersObjections(s, o, id)...), "; ")
}

// OwnObjections is the part of HostObjection that concerns the host itself.
func OwnObjections(s Observed, o model.Options, id string) (why []string) {
	if !slices.Contains(o.Ignore, model.IgnoreUnhealthy) {
		for _, in := range s.Instances[id] {
			if !in.Healthy {
				why = append(why, describeInstance(s.Members[id], in))
			}
		}
	}
	if !s.Answered[id] {
		why = append(why, describeMember(s, id))
	}
	return why
}

// OthersObjections is the part of HostObjection that concerns the other hosts.
func OthersObjections(s Observed, o model.Options, id string) (why []string) {
	byName := func(a, b model.Member) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) }
	for _, m := range slices.SortedFunc(maps.Values(s.Members), byName) {
		excluded := slices.Contains(o.Exclude, m.ID)
		if m.ID != id && !excluded && !s.Answered[m.ID] {
			why = append(why, describeMember(s, m.ID))
			continue
		}
		for _, in := range s.Instances[m.ID] {
			if m.ID != id && !in.Healthy && !mayBeDown(s.counterpart(id, m.ID, in.Service), o, excluded) {
				why = append(why, describeInstance(m, in))
			}
		}
	}
	return firstReasons(append(why, RivalLeaders(s, id)...))
}

// firstReasons keeps three reasons, and counts the rest.
func firstReasons(why []string) []string { return natural.First(why, 3) }

// mayBeDown reports whether this host may go out of service although another host's instance is unhealthy.
// own is this host's instance of the same cluster, or nil.
func mayBeDown(own *model.Instance, o model.Options, excluded bool) bool {
	costsNothing := own == nil || !own.Healthy
	if excluded {
		return costsNothing || slices.Contains(own.Commands, string(manifest.SafeToStop)) || slices.Contains(o.Ignore, model.IgnoreQuorum)
	}
	return costsNothing && slices.Contains(o.Ignore, model.IgnoreUnhealthy)
}

func describeInstance(m model.Member, in model.Instance) string {
	return fmt.Sprintf("%s is not healthy on %s: %s", in.Service, m.Name, in.Reason)
}

func describeMember(s Observed, id string) string {
	name := s.Members[id].Name
	if _, answered := s.Answered[id]; answered {
		return fmt.Sprintf("theseusd is not ready on %s: %s", name, s.Reasons[id])
	}
	return fmt.Sprintf("%s does not answer: start it, leave it out with --exclude %[1]s, or remove it with `theseus system ha remove %[1]s`", name)
}
