package fsm

import (
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
)

// Commands used only by service upgrades. All other upgrade commands apply to both theseusd and services.
const (
	OpUpgradePass    Op = "upgrade.pass"
	OpUpgradePoint   Op = "upgrade.point"
	OpUpgradeApprove Op = "upgrade.approve"
	OpUpgradeSick    Op = "upgrade.sick"
	OpUpgradeRecall  Op = "upgrade.recall"
	OpServiceBackup  Op = "service.backup"
	OpServiceRestart Op = "service.restart"
)

// serviceLevel is the protocol level that introduced services.
const serviceLevel = 7

// UpgradePass ends the pass of one service, and begins that of the next.
type UpgradePass struct {
	ID   string `json:"id"`
	From string `json:"from"` // the service that is expected to be current
	To   string `json:"to"`
	Note string `json:"note"`
}

// UpgradePoint records the point of no return.
type UpgradePoint struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
	// Member is the turn holder that is about to pass the point of no return. If Member is set, the command is
	// refused after a request to stop or roll back. An empty Member means that the service has already passed
	// the point by itself.
	Member string `json:"member,omitempty"`
	Note   string `json:"note"`
}

// UpgradeApprove lets the upgrade pass its point of no return, by ending the soak or the wait for an
// operator.
type UpgradeApprove struct {
	ID   string `json:"id"`
	Run  int    `json:"run"`
	By   string `json:"by"`
	Note string `json:"note"`
}

// UpgradeSick marks a host as failed because its instance became unhealthy during the soak.
type UpgradeSick struct {
	ID      string `json:"id"`
	Run     int    `json:"run"`
	Service string `json:"service"`
	Member  string `json:"member"`
	Reason  string `json:"reason"`
	Note    string `json:"note"`

	Fault model.Fault `json:"fault,omitzero" level:"13"`
}

// ServiceBackup records the backup that a host has made in this run.
type ServiceBackup struct {
	ID     string              `json:"id"`
	Member string              `json:"member"`
	Backup model.ServiceBackup `json:"backup"`
	Note   string              `json:"note"`
}

// ServiceRestart stages and starts a rolling restart or a return, which have no package file.
type ServiceRestart struct {
	Upgrade model.Upgrade `json:"upgrade"`
	Beside  []string      `json:"beside,omitempty" level:"9"` // as in HostsStart
	Note    string        `json:"note"`
}

func serviceOps() map[Op]op {
	return map[Op]op{
		OpUpgradePass:     with(changePass, UpgradePass{ID: "sample"}).from(serviceLevel),
		OpTurnWave:        with(grantWave, TurnWave{ID: "sample"}).from(serviceLevel),
		OpUpgradePoint:    with(passPoint, UpgradePoint{ID: "sample"}).from(serviceLevel),
		OpUpgradeApprove:  with(approvePoint, UpgradeApprove{ID: "sample"}).from(serviceLevel),
		OpUpgradeSick:     with(failSick, UpgradeSick{ID: "sample"}).from(serviceLevel),
		OpUpgradeRecall:   with(recallUpgrade, UpgradeMember{ID: "sample"}).from(serviceLevel),
		OpServiceBackup:   with(noteServiceBackup, ServiceBackup{ID: "sample"}).from(serviceLevel),
		OpServiceRestart:  with(restartService, ServiceRestart{}).from(serviceLevel),
		OpServiceReturn:   with(returnService, ServiceRestart{}).from(WayBackLevel),
		OpServicePrepare:  with(stepPreparation, ServicePrepare{}).from(8),
		OpServiceFinalize: with(noteFinalize, ServiceFinalize{ID: "sample"}).from(8),
	}
}

func changePass(e entry, c UpgradePass) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Pass != c.From || u.Turn != nil || u.Archive.Build(c.To) == nil || u.Phase == model.PhaseChecking {
			return ErrConflict
		}
		u.Pass = c.To
		return nil
	})
}

// passPoint records the point of no return. Log order decides a race with a rollback request: the first one
// wins. If the service has already passed the point by itself, the rollback request is cancelled.
func passPoint(e entry, c UpgradePoint) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if !kind.Of(u).HasPasses || u.NoReturn != nil {
			return ErrConflict
		}
		if c.Member != "" && (u.TurnOf(c.Member) == nil || u.Stop || u.Rollback != "") {
			return ErrConflict
		}
		u.NoReturn, u.Rollback = &model.NoReturn{At: e.at, Reason: c.Reason}, ""
		return nil
	})
}

func approvePoint(e entry, c UpgradeApprove) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if !kind.Of(u).HasPasses || u.Phase != model.PhaseRolling || u.Runs != c.Run || u.Approved != "" || u.Stop || u.Rollback != "" {
			return ErrConflict
		}
		u.Approved = c.By
		return nil
	})
}

// failSick marks a host as failed. It also moves a finished upgrade back to the rolling phase, which handles
// failed hosts.
func failSick(e entry, c UpgradeSick) error {
	return changeUpgradeOf(e, c.ID, c.Member, c.Note, func(u *model.Upgrade) error {
		soaks := u.Phase == model.PhaseRolling || u.Phase == model.PhaseFinished && !u.Completed
		if !kind.Of(u).HasPasses || !soaks || u.Runs != c.Run || u.Turn != nil {
			return ErrConflict
		}
		u.Pass = c.Service
		p := u.Member(c.Member)
		if p == nil || p.Step == model.StepFailed {
			return ErrConflict
		}
		upgraded := p.Step == model.StepDone
		p.Step, p.Since, p.Reason = model.StepFailed, e.at, c.Reason
		keepFailure(u, p, model.Failure{Fault: c.Fault})
		u.Phase, u.Final, u.Ended = model.PhaseRolling, "", ""
		if upgraded {
			return rememberBuild(e, u, c.Member, c.Reason)
		}
		return nil
	})
}

func noteServiceBackup(e entry, c ServiceBackup) error {
	return changeUpgradeOf(e, c.ID, c.Member, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseChecking || u.Runs != c.Backup.Run || u.Archive.Build(c.Backup.Service) == nil {
			return ErrConflict
		}
		others := lists.Without(u.ServiceBackups, func(b model.ServiceBackup) bool { return b.Service == c.Backup.Service })
		u.ServiceBackups = append(others, c.Backup)
		return nil
	})
}

func restartService(e entry, c ServiceRestart) error {
	u := c.Upgrade
	if kind.Of(&u) != &kind.ServiceRestart || u.Phase != model.PhaseStaged {
		return ErrInvalid
	}
	if _, err := mayAddRun(e, &u, c.Beside); err != nil {
		return err
	}
	return addRun(e, u, c.Note)
}

// completeRun completes a run that does not raise the cluster version. If a finalize command has yet to run,
// completeRun only begins the completion.
func completeRun(e entry, c UpgradeComplete) error {
	_, u, err := findUpgrade(e, c.ID)
	if err != nil {
		return err
	}
	blocks := func(p model.Progress) bool { return lags(p) && !slices.Contains(c.Without, p.ID) }
	if u.Phase != model.PhaseFinished || u.Completed || u.Rollback != "" || u.Finalizing() || slices.ContainsFunc(u.Members, blocks) {
		return ErrConflict
	}
	if unmigrated(&u) {
		return ErrConflict
	}
	service := service.Unfinalized(&u)
	if service == "" {
		return markCompleted(e, c.ID, c.Note)
	}
	return changeUpgrade(e, c.ID, "point of no return: finalize of "+service+" begins", func(u *model.Upgrade) error {
		beginFinalize(e, u, c.Note)
		return nil
	})
}

func markCompleted(e entry, id, note string) error {
	return changeUpgrade(e.about(model.LineComplete), id, note, func(u *model.Upgrade) error {
		u.Completed = true
		if err := forgetDropped(e, u); err != nil {
			return err
		}
		if err := passPoints(e, u); err != nil {
			return err
		}
		if err := noteRelease(e, u); err != nil {
			return err
		}
		return changeCluster(e, func(cluster *model.Cluster) error {
			cluster.Forgive(u.Archive)
			return nil
		})
	})
}

// lags reports whether a host has not yet caught up with a finished upgrade.
func lags(p model.Progress) bool { return p.Step != model.StepDone && p.Step != model.StepSkipped }

// hostReturned queues every instance of a skipped or failed member for a turn.
func hostReturned(e entry, u *model.Upgrade, member string) error {
	err := ErrConflict
	for i := range u.Members {
		if p := &u.Members[i]; p.ID == member && lags(*p) {
			p.Step, p.Since, p.Reason, err = model.StepWaiting, e.at, "back", nil
		}
	}
	return err
}
