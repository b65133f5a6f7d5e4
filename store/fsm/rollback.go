package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// UpgradeRollback asks for a rollback of the whole rollout.
type UpgradeRollback struct {
	ID   string `json:"id"`
	By   string `json:"by"`
	Note string `json:"note"`
	// Restored is the operator's word that the data of a service fits the old version, so that no undo runs.
	Restored bool `json:"restored,omitempty" level:"12"`
	// Ignore holds the risks of an undo that the operator accepts; see model.IgnoreWrites.
	Ignore []string `json:"ignore,omitempty" level:"13"`
}

// UpgradeRevert begins the rollback: the members in Going have to be reverted.
type UpgradeRevert struct {
	ID    string      `json:"id"`
	From  model.Phase `json:"from"`
	Going []string    `json:"going"` // by Progress.Key
	Note  string      `json:"note"`
	// Cause is the failure that starts an automatic rollback.
	Cause string `json:"cause,omitempty" level:"13"`
}

// UpgradeReverted ends a rollback, successful or not. Floor is the version that the members now run.
type UpgradeReverted struct {
	ID    string `json:"id"`
	Back  string `json:"back"` // model.BackDone or model.BackFailed
	Floor string `json:"floor"`
	Final string `json:"final"`
	Note  string `json:"note"`
}

// UpgradeUnfit reports that the new version does not work on an upgraded member. The build is marked as
// failed, and the member must be reverted.
type UpgradeUnfit struct {
	ID     string `json:"id"`
	Member string `json:"member"`
	Why    string `json:"why"` // the reason, stored with the failed build
	Note   string `json:"note"`
}

func rollbackOps() map[Op]op {
	return map[Op]op{
		OpUpgradeUnfit:    with(revertUnfit, UpgradeUnfit{ID: "sample", Member: "sample"}).from(6),
		OpRollbackBegin:   with(beginRollback, UpgradeRevert{ID: "sample"}).from(6),
		OpUpgradeRollback: with(askRollback, UpgradeRollback{ID: "sample"}),
		OpUpgradeRevert:   with(revertUpgrade, UpgradeRevert{ID: "sample"}),
		OpUpgradeReverted: with(endRevert, UpgradeReverted{ID: "sample"}),
		OpRollbackCancel:  with(cancelRollback, UpgradeRef{ID: "sample"}).from(5),
	}
}

// reversible reports whether an upgrade can still be rolled back: not once it is completed,
// unstaged or past its point of no return.
func reversible(e entry, u *model.Upgrade) bool {
	begun := u.Runs > 0 && u.Phase != model.PhaseStaged
	tooLate := u.Completed || u.NoReturn != nil || u.Stop || u.Phase == model.PhaseReverting
	return hasPlace(e, u) && isNewest(e, u) && begun && !tooLate
}

// hasPlace reports whether a run is in the place of the staged package, or is a separate upgrade.
func hasPlace(e entry, u *model.Upgrade) bool {
	v := NewView(e.tx).Brief()
	if r, err := v.Recorded(""); err == nil && Separate(r.Level, u.Archive) {
		return true
	}
	staged, ok, err := v.stagedRun()
	return err == nil && ok && staged.ID == u.ID
}

func askRollback(e entry, c UpgradeRollback) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if err := askForUndo(e, u, c); err != nil {
			return err
		}
		if !reversible(e, u) || u.Rollback != "" {
			return ErrConflict
		}
		u.Rollback, u.Paused = c.By, nil
		return keepFailedMigration(e, u) // the job of an undo takes its place
	})
}

// beginRollback is like revertUpgrade, but also clears the reason and resets the timestamp of each member that
// needs no revert. Members that have failed or were already reverted keep both.
func beginRollback(e entry, c UpgradeRevert) error {
	return startRollback(e, c, func(p *model.Progress) {
		if p.Step != model.StepFailed && p.Step != model.StepReverted {
			p.Since, p.Reason, p.LeftUnhealthy = e.at, "", false
		}
		p.Step = model.StepReverted
	})
}

// revertUpgrade begins a rollback in clusters below protocol level 6.
func revertUpgrade(e entry, c UpgradeRevert) error {
	return startRollback(e, c, func(p *model.Progress) { p.Step, p.Since = model.StepReverted, e.at })
}

// startRollback begins the rollback if no member holds a turn. It calls stay for each member that still runs
// its previous binary and so needs no revert.
func startRollback(e entry, c UpgradeRevert, stay func(*model.Progress)) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if !reversible(e, u) || u.Phase != c.From || u.Turn != nil || len(u.Moved) > 0 { // migrations must be undone first
			return ErrConflict
		}
		if u.Outage.BarsRollback() {
			return ErrConflict
		}
		if b.recordsRequester {
			u.Asked = u.Rollback
		}
		keepRollbackCause(b, u, c.Cause)
		u.Phase, u.Since, u.Wait = model.PhaseReverting, e.at, model.Wait{}
		u.Soaked, u.SoakedAt = 0, ""
		u.Rollback, u.Paused, u.Final, u.Ended, u.Back = "", nil, "", "", ""
		if err := endMigration(e, u, true, "the upgrade goes back"); err != nil {
			return err
		}
		for i := range u.Members {
			p := &u.Members[i]
			p.Verified, p.Before = false, p.Attempt
			switch {
			case slices.Contains(c.Going, p.Key()):
				p.Step, p.Since, p.Reason = model.StepReverting, e.at, ""
			case p.Step != model.StepExcluded:
				stay(p)
			}
		}
		return nil
	})
}

// revertUnfit starts to revert an upgraded member on which the new version does not work. Like any revert, it
// records the build as failed.
func revertUnfit(e entry, c UpgradeUnfit) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if u.Phase != model.PhaseRolling || u.Turn != nil || p.Step != model.StepDone {
			return ErrConflict
		}
		p.Step, p.Since, p.Reason = model.StepReverting, e.at, "does not work"
		return rememberBuild(e, u, c.Member, c.Why)
	})
}

func endRevert(e entry, c UpgradeReverted) error {
	movesCluster := false
	err := changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseReverting || u.Turn != nil {
			return ErrConflict
		}
		movesCluster = kind.Of(u).MovesCluster
		u.Phase, u.Since, u.Ended = model.PhaseFailed, e.at, e.at
		u.Final, u.Back, u.Wait, u.Paused = c.Final, c.Back, model.Wait{}, nil
		return nil
	})
	if err != nil || c.Back != model.BackDone || !movesCluster {
		return err
	}
	return changeCluster(e, func(cluster *model.Cluster) error {
		cluster.Floor = c.Floor
		return nil
	})
}

// cancelRollback cancels a rollback that has only undone migrations so far. The upgrade resumes, and migrates
// that data again.
func cancelRollback(e entry, c UpgradeRef) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Rollback == "" || u.Stop || len(u.Moved) == 0 {
			return ErrConflict
		}
		u.Rollback = ""
		for _, name := range u.Moved {
			u.Migrated = minus(u.Migrated, name)
		}
		if err := recordUnfinished(e, u, u.Moved...); err != nil {
			return err
		}
		return endMigration(e, u, false, "the rollback was cancelled")
	})
}
