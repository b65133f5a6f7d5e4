package rollout

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
)

// This file has the conditions and actions that apply only to runs with passes. A pass upgrades one service
// on all of its hosts.

// inPass returns the Situation for the pass of another service.
func (v Situation) inPass(service string) Situation {
	whole := *v.whole
	whole.Pass = service
	return Look(&whole, v.Observed)
}

// nextPass returns the service whose hosts take turns next, or "". That is the first service with work left
// or, in a rollback, the last one.
func (v Situation) nextPass() string {
	builds := slices.Clone(v.whole.Archive.Services)
	if slices.Contains(revertPhases(), v.U.Phase) {
		slices.Reverse(builds)
	}
	for _, b := range builds {
		if other := v.inPass(b.Name); other.any(other.YetToGo) || other.contradictory() != nil {
			return b.Name
		}
	}
	return ""
}

func passChangeDue(v Situation) bool {
	if v.turn != nil {
		return false
	}
	next := v.nextPass()
	return next != "" && next != v.U.Pass
}

func changePass(v Situation) Action {
	next, note := v.nextPass(), ""
	if len(v.U.Archive.Services) > 1 {
		note = "pass of " + next
	}
	return Action{Op: fsm.OpUpgradePass, Body: fsm.UpgradePass{ID: v.U.ID, From: v.U.Pass, To: next, Note: note}}
}

// BackupHost returns the next service that needs a backup in this run, and the member that makes
// it: the first with a healthy instance. A run that continues an earlier one keeps that run's
// backup, which predates the first upgraded host.
func BackupHost(u *model.Upgrade, members map[string]model.Member) (name, member string) {
	if u.Options.Backup == model.BackupNone || !kind.Of(u).HasPackage || backsUpInOutage(u) {
		return "", ""
	}
	for _, b := range u.Archive.Services {
		rows := lists.Without(u.Members, func(p model.Progress) bool { return p.Service != b.Name || !Included(p) })
		made := func(made model.ServiceBackup) bool {
			return made.Service == b.Name && (made.Run == u.Runs || slices.ContainsFunc(rows, Finished))
		}
		if len(rows) == 0 || !service.HasCommand(u, b.Name, manifest.Backup) || slices.ContainsFunc(u.ServiceBackups, made) {
			continue
		}
		first := slices.IndexFunc(rows, func(p model.Progress) bool {
			in := members[p.ID].Instance(b.Name)
			return in != nil && in.Healthy
		})
		return b.Name, rows[max(first, 0)].ID
	}
	return "", ""
}

func makesBackup(v Situation) bool {
	_, member := BackupHost(v.whole, v.Members)
	return member == v.Me && allChecked(v)
}

// Watched reports whether the instance of a row must be healthy during the soak, and at its end.
func Watched(u *model.Upgrade, p model.Progress) bool {
	return Finished(p) || p.Step == model.StepWaiting && u.Phase == model.PhaseRolling && !slices.Contains(u.Options.Ignore, model.IgnoreUnhealthy)
}

// unhealthyInSoak reports whether an instance reports bad health while the upgrade soaks, or is held. That alone
// is not a failure, because the instance's host may only be rebooting.
func unhealthyInSoak(v Situation) bool {
	waits := v.U.Phase == model.PhaseFinished && !v.U.Completed || HeldAtPoint(v.whole) && v.anyRow(Finished)
	return v.turn == nil && waits && !Called(v) && v.anyRow(func(p model.Progress) bool {
		u := v.unit(p)
		return !u.Released && !u.Healthy && Watched(v.whole, p)
	})
}

// Sick returns the action that marks a host as failed after its turn. host is the host's name.
func Sick(u *model.Upgrade, p model.Progress, host, why string, fault model.Fault) Action {
	when := "during the soak"
	if !soaks(u) {
		when = "after its turn"
	}
	reason := fmt.Sprintf("%s became unhealthy %s: %s", p.Service, when, why)
	c := fsm.UpgradeSick{ID: u.ID, Run: u.Runs, Service: p.Service, Member: p.ID,
		Note: fmt.Sprintf("%s: %s: %s", host, model.StepFailed, reason+fault.Quoted())}
	c.Reason, c.Fault = Recordable(u, reason, fault)
	return Action{Op: fsm.OpUpgradeSick, Body: c}
}

// Recordable returns a failure in the form that a run's record can hold.
func Recordable(u *model.Upgrade, reason string, fault model.Fault) (string, model.Fault) {
	if !u.KeepsResult() {
		return reason + fault.Quoted(), model.Fault{}
	}
	return reason, fault
}

// RevertedUnhealthy is the reason recorded for a host that a rollback left unhealthy in order to continue
// with the others.
const RevertedUnhealthy = legacy.RevertedUnhealthy

// Recovered reports whether a host whose revert ended badly now runs its previous tree without a
// fault. in is the host's instance, and may be nil.
func Recovered(u *model.Upgrade, p model.Progress, in *model.Instance) bool {
	endedBadly := p.Step == model.StepFailed && u.Back == model.BackFailed || p.Step == model.StepReverted && (p.LeftUnhealthy || legacy.LeftUnhealthy(p))
	return endedBadly && in != nil && in.Image == p.Image && in.Healthy && len(in.Issues) == 0
}

// faulty reports whether an instance is unhealthy or its files were changed locally. In that case its symlink
// does not show which version its process runs, so a rollback gives it a turn to restart it.
func (v Situation) faulty(p model.Progress) bool {
	u := v.unit(p)
	return v.kind().HasPasses && !u.Released && (!u.Healthy || len(u.Issues) > 0)
}

// Lags reports whether a member must catch up with a finished upgrade of services: one of its instances was left
// out or has failed, and the member has started since.
func Lags(u *model.Upgrade, m model.Member) bool {
	return kind.Of(u).HasPackage && slices.ContainsFunc(u.Members, func(p model.Progress) bool {
		if p.ID != m.ID || m.Instance(p.Service) == nil {
			return false
		}
		switch p.Step {
		case model.StepExcluded:
			return u.Completed || p.Boot != m.Boot
		case model.StepFailed, model.StepReverted:
			return p.Boot != m.Boot && !Spent(p)
		}
		return false
	})
}

// CatchUpDue reports whether a member is catching up with the release, which may be nil, or whether this one must begin to
// catch up with it or with a parked upgrade.
func CatchUpDue(release *model.Upgrade, parked []model.Upgrade, s Observed) bool {
	if release != nil {
		if v := Look(release, s); release.Turn != nil || v.any(v.YetToGo) || mustCatchUp(v) {
			return true
		}
	}
	return Recall(nil, release, parked, s).Op != ""
}

// Recall returns the action that makes an earlier upgrade the current one again, so that this member can
// catch up with it. It applies only if the member lags behind that upgrade and its place is free. current
// is the recorded upgrade and release is the last upgrade of theseusd; either may be nil.
func Recall(current, release *model.Upgrade, parked []model.Upgrade, s Observed) Action {
	waits := func(u *model.Upgrade, id string) bool {
		return slices.ContainsFunc(u.Members, func(p model.Progress) bool { return p.Step == model.StepWaiting && (id == "" || p.ID == id) })
	}
	shown := current
	if shown == nil {
		shown = release
	}
	isBusy := shown != nil && (!shown.Completed || shown.Turn != nil || Owes(shown) || waits(shown, ""))
	me := s.Members[s.Me]
	recall := func(u *model.Upgrade) Action {
		return Action{Op: fsm.OpUpgradeRecall, Body: fsm.UpgradeMember{ID: u.ID, Member: s.Me, Note: me.Name + ": back, waits for its turn"}}
	}
	if !isBusy && !kind.Of(current).MovesCluster && release != nil && (mustCatchUp(Look(release, s)) || waits(release, s.Me)) {
		return recall(release)
	}
	for i := range parked {
		u := &parked[i]
		supersedes := func(later *model.Upgrade) bool {
			return later != nil && kind.Ships(later.Archive) && later.Archive.SharesName(u.Archive)
		}
		hasPlace := !isBusy && !supersedes(current)
		if s.Estate.IsSeparate(u) {
			hasPlace = !slices.ContainsFunc(s.Estate.Runs, supersedes)
		}
		if hasPlace && (Lags(u, me) || waits(u, s.Me)) {
			return recall(u)
		}
	}
	return Action{}
}

// Unadopted returns a single placeholder name that stands for the hosts that run a service without having
// adopted it. It returns nil unless the run's options ignore such hosts.
func Unadopted(u *model.Upgrade) []string {
	if kind.Of(u).HasPasses && slices.Contains(u.Options.Ignore, service.FindingUnadopted) {
		return []string{"those that have not adopted it"}
	}
	return nil
}
