package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Leases keep turns apart. This file has the work that a run lets pass although it takes no lease, or not all the time. Only the
// leader and the hosts apply these rules, and package fsm does not: a race can change the order, but not exceed a budget.

// Yields is rollout.Yields, and also knows AwaitedWork.
func (p Picture) Yields(up *model.Upgrade, s rollout.Observed, now time.Time) string {
	return cmp.Or(p.AwaitedWork(up, now), rollout.Yields(up, s))
}

// AwaitedWork returns the work of another run that must end before a run makes its backup or takes its next turn, or "".
func (p Picture) AwaitedWork(up *model.Upgrade, now time.Time) string {
	e := p.Estate()
	if up.Runs == 0 || up.Turn != nil || up.Outage.Active() {
		return ""
	}
	switch {
	case kind.Of(up).MovesCluster && up.Phase == model.PhaseRolling && e.BeforeFirstTurn(up):
		return p.serviceAtWork(now)
	case !e.IsSeparate(up):
		return ""
	case up.Phase == model.PhaseChecking && p.owesBackup(up):
		return p.linked(up, func(other *model.Upgrade) string { return rolls(e, other) })
	case up.Phase == model.PhaseChecking, !slices.ContainsFunc(up.Members, needsTurn) && up.Rollback == "":
		return ""
	case lease.GoesBack(up):
		return p.linkedAttempt(up)
	}
	return cmp.Or(p.linkedAttempt(up), p.hostChecks(up), p.linked(up, func(other *model.Upgrade) string {
		switch {
		case other.Phase == model.PhaseReverting:
			return rolls(e, other)
		case !e.BeforeFirstTurn(up):
			return ""
		case other.Phase == model.PhaseChecking && p.owesBackup(other):
			return lease.Title(other) + " has yet to make its backup"
		}
		return rolls(e, other)
	}))
}

func needsTurn(row model.Progress) bool {
	return row.Step == model.StepWaiting || row.Step == model.StepReverting
}

func (p Picture) owesBackup(up *model.Upgrade) bool {
	service, _ := rollout.BackupHost(up, p.Members)
	return service != ""
}

// rolls describes an upgrade that is between its first and its last turn, and waits for no person. Otherwise it returns "".
func rolls(e lease.Estate, up *model.Upgrade) string {
	forward := up.Phase == model.PhaseRolling && e.MixesVersions(up) && !rollout.HeldAtPoint(up)
	if up.Paused != nil || !forward && up.Phase != model.PhaseReverting {
		return ""
	}
	return lease.Title(up) + " is between its first and its last turn"
}

// linked returns the first description that is not "" among the upgrades that are linked to up.
func (p Picture) linked(up *model.Upgrade, describe func(*model.Upgrade) string) string {
	e := p.Estate()
	for _, other := range p.Runs {
		if other.ID == up.ID || !e.IsSeparate(other) || !e.Linked(up, other) {
			continue
		}
		if why := describe(other); why != "" {
			return why
		}
	}
	return ""
}

// linkedAttempt describes a migration of another package that is linked to up, or returns "".
func (p Picture) linkedAttempt(up *model.Upgrade) string {
	for _, a := range p.ServiceData.Attempts {
		if a.Package == up.Archive.Service || up.Archive.Build(a.Service) != nil {
			continue
		}
		run := cmp.Or(p.OfService(a.Service), &model.Upgrade{})
		if p.Estate().LinkedTo(up, a.Service, run.ID) {
			return fmt.Sprintf("%s runs the migration %s of %s", a.Host, a.Name, a.Service)
		}
	}
	return ""
}

// hostChecks describes a patch or a reboot that checks a host on which up needs a turn, or returns "". Each turn would make that
// check start over.
func (p Picture) hostChecks(up *model.Upgrade) string {
	for _, other := range p.Runs {
		if !kind.Of(other).TakesHost || other.Turn != nil {
			continue
		}
		checked := rollout.Awaited(other)
		for _, row := range up.Members {
			if needsTurn(row) && checked[row.ID] {
				return lease.Title(other) + " checks " + p.Members[row.ID].Name
			}
		}
	}
	return ""
}

// serviceAtWork describes an upgrade of services that an upgrade of Theseus lets pass, or returns "". No further one starts
// meanwhile.
func (p Picture) serviceAtWork(now time.Time) string {
	e := p.Estate()
	for _, up := range p.Runs {
		if !e.IsSeparate(up) {
			continue
		}
		if why := rolls(e, up); why != "" {
			return why
		}
		begins := up.Phase == model.PhaseChecking && up.Job == "" || up.Phase == model.PhaseRolling && !rollout.HeldAtPoint(up)
		if begins && p.Active(up, now) {
			return lease.Title(up) + " is about to take its first turn"
		}
	}
	return ""
}

// KeepsServicesOff returns the upgrade of Theseus for which no upgrade of a service may be staged or started, or nil.
func (p Picture) KeepsServicesOff(now time.Time) *model.Upgrade {
	if own := p.Own(); own != nil && (p.Estate().KeepsServicesOff(own) || p.Active(own, now)) {
		return own
	}
	if p.Release != nil && !p.Release.Completed {
		return p.Release
	}
	return nil
}

// InTurn reports whether a host has a turn in another run than up, which may be nil, that may make it fail up's checks.
func (p Picture) InTurn(host string, up *model.Upgrade) bool {
	e := p.Estate()
	l, out := e.Of(host)
	return out && l.Run != nil && (up == nil || l.Run.ID != up.ID) && !e.Independent(l, up)
}
