package rollout

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
)

// This file handles the point of no return. Some services cannot be rolled back once their last host runs the
// new version, or once the new version leads. The upgrade soaks, or waits for an operator, before the turn
// that passes that point. After the point nothing is reverted.

// waitingInPass counts the hosts of the current pass that wait for a turn, and those that are finished.
func waitingInPass(u *model.Upgrade) (waiting, finished int) {
	for _, p := range u.Members {
		switch {
		case p.Service != u.Pass:
		case p.Step == model.StepWaiting:
			waiting++
		case Finished(p):
			finished++
		}
	}
	return waiting, finished
}

// BeforePoint reports whether the next turn passes the point of no return. Excluded hosts do not
// count, since they may come back at any time.
func BeforePoint(u *model.Upgrade) bool {
	if u.Phase != model.PhaseRolling || u.Pass == "" || u.Turn != nil || u.NoReturn != nil {
		return false
	}
	waiting, _ := waitingInPass(u)
	rule := service.RollbackRule(u, u.Pass)
	return rule == model.RollbackNever && waiting > 0 || rule != model.RollbackAlways && waiting == 1
}

// HeldAtPoint reports whether the upgrade soaks, or waits for an operator, before its point of no return.
func HeldAtPoint(u *model.Upgrade) bool {
	return SoaksAtPoint(u) || BeforePoint(u) && u.Approved == "" && u.Options.Hold
}

// SoaksAtPoint reports whether the upgrade soaks before its point of no return. There is no soak while no
// host runs the new version.
func SoaksAtPoint(u *model.Upgrade) bool {
	if !BeforePoint(u) || u.Approved != "" || u.Soaked >= u.Options.Soak {
		return false
	}
	_, finished := waitingInPass(u)
	return finished > 0 || u.Pass != u.Archive.Services[0].Name
}

// Crossing returns why the open turn passes the point of no return, or "" if it does not. leads says whether
// the instance that has the turn is its service's leader.
func Crossing(u *model.Upgrade, leads bool) string {
	if u.NoReturn != nil || u.Turn == nil || u.Turn.Back {
		return ""
	}
	rule := service.RollbackRule(u, u.Pass)
	waiting, _ := waitingInPass(u)
	if rule == model.RollbackAlways || waiting > 0 && rule != model.RollbackNever && (rule != model.RollbackUntilLeader || !leads) {
		return ""
	}
	return PointText(u, u.Pass)
}

// PointText describes a service's point of no return, or returns "" if it has none.
func PointText(u *model.Upgrade, name string) string {
	if u.Archive.Build(name) == nil {
		return ""
	}
	return manifest.PointText(name, u.Archive.Build(name).Version, service.RollbackRule(u, name))
}

// LedEarly describes a point of no return that was passed because the new version already leads, as after an
// unplanned failover. It returns "" in any other case.
func LedEarly(u *model.Upgrade, members map[string]model.Member) string {
	if u.NoReturn != nil || u.Completed || u.Runs == 0 {
		return ""
	}
	for _, p := range u.Members {
		if unit := kind.UnitOf(u, p, members[p.ID]); unit.Leader && unit.Arrived && service.RollbackRule(u, p.Service) == model.RollbackUntilLeader {
			return PointText(u, p.Service) + ", and it leads on " + members[p.ID].Name
		}
	}
	return ""
}

func ledEarly(v Situation) bool { return LedEarly(v.whole, v.Members) != "" }

func pointPassed(v Situation) Action { return Point(v.whole, "", LedEarly(v.whole, v.Members)) }

// Point returns the action that records the point of no return. member is the member whose turn is about to
// pass that point, or "" if the service passed it by itself.
func Point(u *model.Upgrade, member, reason string) Action {
	return Action{Op: fsm.OpUpgradePoint, Body: fsm.UpgradePoint{ID: u.ID, Member: member, Reason: reason, Note: "point of no return: " + reason}}
}

func pastPoint(v Situation) bool { return v.turn == nil && v.U.NoReturn != nil }

// NoReturnText says why an upgrade that has passed its point of no return is not rolled back,
// and names its backups.
func NoReturnText(u *model.Upgrade) string {
	text := "the point of no return was passed at " + u.NoReturn.At + " (" + u.NoReturn.Reason + "); "
	if len(u.ServiceBackups) == 0 {
		return text + "no backup was made for this upgrade"
	}
	var all []string
	for _, b := range u.ServiceBackups {
		all = append(all, fmt.Sprintf("the backup of %s is %s on %s", b.Service, b.Path, b.Member))
	}
	slices.Sort(all)
	return text + strings.Join(all, ", ")
}
