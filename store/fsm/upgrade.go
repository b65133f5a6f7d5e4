package fsm

import (
	"bytes"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
)

// UpgradeRef names an upgrade, for example to stop or unstage it.
type UpgradeRef struct {
	ID   string `json:"id"`
	Note string `json:"note"`
	By   string `json:"by,omitempty" level:"13"` // set if an operator clears it
}

// UpgradeStart starts a staged upgrade, or retries a failed one.
type UpgradeStart struct {
	ID      string           `json:"id"`
	Options model.Options    `json:"options"`
	Members []model.Progress `json:"members"` // the plan
	Note    string           `json:"note"`
	By      string           `json:"by,omitempty" level:"13"`
}

// UpgradeMove is a compare-and-set on an upgrade's phase.
type UpgradeMove struct {
	ID    string      `json:"id"`
	From  model.Phase `json:"from"`
	To    model.Phase `json:"to"`
	Note  string      `json:"note"`
	Final string      `json:"final"` // a one-line summary, if To is a final phase
}

// UpgradeElapsed records the duration of a wait, summed across leaders.
type UpgradeElapsed struct {
	ID     string        `json:"id"`
	For    string        `json:"for"`
	Passed time.Duration `json:"passed"`
}

// UpgradeWait is UpgradeElapsed with the reason for the wait.
type UpgradeWait struct {
	ID   string     `json:"id"`
	Wait model.Wait `json:"wait"`
}

// UpgradeProof records a test result of the running new version.
type UpgradeProof struct {
	ID    string      `json:"id"`
	Proof model.Proof `json:"proof"`
	Note  string      `json:"note"`
}

// UpgradeSoak records the elapsed soak time, summed across leaders.
type UpgradeSoak struct {
	ID     string        `json:"id"`
	Run    int           `json:"run"`
	Passed time.Duration `json:"passed"`

	// Stood, if set, is recorded in place of Passed; see model.Upgrade.Stood.
	Stood    time.Duration `json:"stood,omitempty" level:"13"`
	Standing bool          `json:"standing,omitempty" level:"13"`
}

// UpgradeComplete raises the cluster version. After that the upgrade cannot be rolled back.
type UpgradeComplete struct {
	ID      string `json:"id"`
	Version string `json:"version"`
	Note    string `json:"note"`

	// Without lists the IDs of members that an operator chose not to wait for.
	Without []string `json:"without,omitempty"`
}

func upgradeOps() map[Op]op {
	start, ref := UpgradeStart{ID: "sample"}, UpgradeRef{ID: "sample"}
	return map[Op]op{
		OpUpgradeStart:    with(startUpgrade, start),
		OpUpgradeRun:      with(startUpgrade, start),
		OpUpgradeBegin:    with(startUpgrade, start).from(4),
		OpRunStart:        with(startUpgrade, start).from(5),
		OpUpgradeMove:     with(moveUpgrade, UpgradeMove{ID: "sample"}),
		OpUpgradeElapsed:  with(noteElapsed, UpgradeElapsed{ID: "sample"}),
		OpUpgradeWait:     with(noteWait, UpgradeWait{ID: "sample"}),
		OpUpgradeProof:    with(noteProof, UpgradeProof{ID: "sample"}),
		OpUpgradeSoak:     with(soakUpgrade, UpgradeSoak{ID: "sample"}).from(4),
		OpUpgradeNote:     with(noteUpgrade, ref),
		OpUpgradeEvent:    with(noteEvent, UpgradeEvent{ID: "sample"}).from(7),
		OpUpgradeComplete: with(completeUpgrade, UpgradeComplete{ID: "sample"}),
		OpUpgradeClear:    with(clearUpgrade, ref),
	}
}

func startUpgrade(e entry, c UpgradeStart) error {
	notes, err := endEarlier(e, c)
	if err != nil {
		return err
	}
	if err := beginRun(e, c); err != nil {
		return err
	}
	for _, note := range notes {
		if err := noteUpgrade(e, UpgradeRef{ID: c.ID, Note: note}); err != nil {
			return err
		}
	}
	return nil
}

func beginRun(e entry, c UpgradeStart) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseStaged && u.Phase != model.PhaseFailed || rollingBack(u) {
			return ErrConflict
		}
		if u.Runs > 0 && b.historyPerRun {
			_, whole, err := findUpgrade(e, u.ID)
			if err != nil {
				return err
			}
			if err := addToHistory(e, whole); err != nil {
				return err
			}
		}
		if b.keepsResults {
			keepUpdates(u)
			u.StartedBy = c.By
		}
		if u.Bake != nil && slices.Equal(u.Options.First, c.Options.First) && ownsBakeTime(b, u) {
			u.Bake = &model.Bake{Passed: u.Bake.Passed, At: e.at} // counts unless a first host takes another turn
		} else {
			u.Bake = nil
		}
		u.Phase, u.Since, u.Final = model.PhaseChecking, e.at, ""
		u.Paused, u.Rollback, u.Back, u.Proof = nil, "", "", nil
		u.Stop, u.Turn, u.Wait = false, nil, model.Wait{}
		if err := prepareServices(e, b, u, c); err != nil {
			return err
		}
		u.Options, u.Members, u.Schedule = c.Options, c.Members, nil
		clearProgress(u)
		setScheduleIssues(u)
		if err := clearImpact(e.tx, u); err != nil {
			return err
		}
		if err := endMigration(e, u, false, "the upgrade was started again"); err != nil {
			return err
		}
		if err := recordRequired(e, u); err != nil {
			return err
		}
		if u.Archive.Return {
			if err := beginReturn(e, u); err != nil {
				return err
			}
		}
		if u.Runs == 0 {
			if err := noteOrigin(e, u); err != nil {
				return err
			}
		}
		u.Result = nil
		u.Runs++
		if u.Runs == 1 || b.historyPerRun {
			u.Started = e.at
		}
		return acceptClusters(e, u)
	})
}

// prepareServices does the part of a start that only a run of services needs. u still has its earlier options and rows.
func prepareServices(e entry, b behaviour, u *model.Upgrade, c UpgradeStart) error {
	if b.migratesServices && u.OfServices() {
		u.Deferred = nil
		if err := restartOutage(e, u); err != nil {
			return err
		}
		if !slices.Equal(u.Options.On, c.Options.On) { // other hosts may have other data
			u.Migrated = nil
		}
	}
	if b.separatesServices && kind.Ships(u.Archive) && u.Runs == 0 && len(c.Members) > 0 && u.Outage == nil {
		u.From = service.FirstVersion(u.Archive, c.Members) // the upgrade before it may have been rolled back since the staging
	}
	return nil
}

// clearProgress forgets how far the last try of a run has come.
func clearProgress(u *model.Upgrade) {
	u.Ended, u.Soaked, u.SoakedAt, u.Asked = "", 0, "", ""
	u.Stood, u.Standing = 0, false
	u.Pass, u.Approved = "", ""
	u.MoreTurns, u.Waves = nil, 0
	u.Lost = nil
	u.Withheld = nil
}

// rollingBack reports whether a failed member is being reverted, or a full rollback was requested.
func rollingBack(u *model.Upgrade) bool {
	return u.Rollback != "" || u.Turn != nil && u.Turn.Back
}

// moveUpgrade changes an upgrade's phase. It refuses while a turn is open.
func moveUpgrade(e entry, c UpgradeMove) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != c.From || u.Turn != nil || u.Outage.Active() && c.To != model.PhaseFailed {
			return ErrConflict
		}
		u.Phase, u.Since, u.Final, u.Wait = c.To, e.at, c.Final, model.Wait{}
		if c.To == model.PhaseVerifying {
			u.Pass = ""
		}
		if c.To == model.PhaseFinished || c.To == model.PhaseFailed {
			u.Ended = e.at
		}
		if c.To == model.PhaseFailed {
			haltOutage(u)
		}
		return notePatchPhase(e, u)
	})
}

// noteUpgrade adds a line to the transcript and changes nothing else.
func noteUpgrade(e entry, c UpgradeRef) error {
	return changeUpgrade(e, c.ID, c.Note, func(*model.Upgrade) error { return nil })
}

// noteElapsed records how long the current wait has lasted. It never decreases the elapsed time.
func noteElapsed(e entry, c UpgradeElapsed) error {
	return changeUpgrade(e, c.ID, "", func(u *model.Upgrade) error {
		if u.Wait.For == c.For && u.Wait.Passed >= c.Passed {
			return ErrConflict
		}
		return setWait(e, u, model.Wait{For: c.For, Passed: c.Passed})
	})
}

// noteWait is like noteElapsed, but also records the reason for the wait.
func noteWait(e entry, c UpgradeWait) error {
	return changeUpgrade(e, c.ID, "", func(u *model.Upgrade) error {
		if u.Wait.For == c.Wait.For && u.Wait.Passed > c.Wait.Passed {
			return ErrConflict
		}
		return setWait(e, u, c.Wait)
	})
}

func setWait(e entry, u *model.Upgrade, w model.Wait) error {
	b, err := behaviourIn(e.tx)
	if b.stampsWaits {
		w.At = e.at
	}
	u.Wait = w
	return err
}

func noteProof(e entry, c UpgradeProof) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseRolling || u.Runs != c.Proof.Run {
			return ErrConflict
		}
		u.Proof = &c.Proof
		return nil
	})
}

// soakUpgrade records the elapsed soak time, or the time for which its clock has stood. It never decreases either.
func soakUpgrade(e entry, c UpgradeSoak) error {
	return changeUpgrade(e, c.ID, "", func(u *model.Upgrade) error {
		beforePoint := kind.Of(u).HasPasses && u.Phase == model.PhaseRolling
		if u.Phase != model.PhaseFinished && !beforePoint || u.Completed || u.Runs != c.Run {
			return ErrConflict
		}
		switch {
		case c.Stood > u.Stood:
			u.Stood = c.Stood
		case c.Passed > u.Soaked:
			u.Soaked = c.Passed
		default:
			return ErrConflict
		}
		u.SoakedAt = e.at
		u.Standing = c.Standing
		return nil
	})
}

// completeUpgrade completes an upgrade. It refuses unless the records show that every member runs the target,
// except those that an operator named. It never lowers the cluster version. It clears earlier failures of the
// build, which now runs everywhere.
func completeUpgrade(e entry, c UpgradeComplete) error {
	if _, u, err := findUpgrade(e, c.ID); err == nil && !kind.Of(&u).MovesCluster {
		return completeRun(e, c)
	}
	members, err := list[model.Member](e.tx, bucketMembers)
	if err != nil {
		return err
	}
	cluster, err := must[model.Cluster](e.tx, bucketRecords, keyCluster)
	if err != nil {
		return err
	}
	strict := behaviourAt(cluster.Level).checksCompletion
	err = changeUpgrade(e.about(model.LineComplete), c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseFinished || u.Completed || u.Archive.Version != c.Version || u.Rollback != "" || unmigrated(u) {
			return ErrConflict
		}
		if strict && older(c.Version, cluster.Version) {
			return ErrConflict
		}
		for _, m := range members {
			upgraded := u.Archive.RunsOn(m) || !strict && m.Image == u.Archive.Images[m.Platform]
			if !upgraded && !slices.Contains(c.Without, m.ID) {
				return ErrConflict
			}
		}
		if strict {
			cluster.Forgive(u.Archive)
		}
		u.Completed = true
		return recordRequired(e, u)
	})
	if err != nil {
		return err
	}
	cluster.Version = c.Version
	return e.put(bucketRecords, keyCluster, cluster)
}

// clearUpgrade removes the upgrade's record, unless a member is being upgraded or may still claim a turn. If
// it races with a claim, the first in the log wins. A finished upgrade is kept as the release; see
// keepAsRelease.
func clearUpgrade(e entry, c UpgradeRef) error {
	key, u, err := findUpgrade(e, c.ID)
	switch {
	case err != nil:
		return err
	case bytes.Equal(key, keyRelease):
		return ErrConflict // already unstaged
	case u.Phase == model.PhaseFinished && u.Rollback != "":
		return ErrConflict // a rollback is pending
	case u.Outage.Active():
		return ErrConflict // nothing would start the service again
	case u.Phase == model.PhaseFinished && service.Unfinalized(&u) != "":
		return ErrConflict // clearing would mark the upgrade completed before a service's finalize command has run
	case !kind.Of(&u).MovesCluster && u.Turn != nil:
		return ErrConflict // clearing would interrupt the turn of a host that is catching up
	case u.Phase != model.PhaseFinished && (u.Turn != nil || u.Phase.Status() == "working" && !u.Stop):
		return ErrConflict
	}
	if err := e.addLine(u, "", c.Note); err != nil {
		return err
	}
	if u.Phase == model.PhaseFinished {
		return keepAsRelease(e, u)
	}
	if err := endMigration(e, &u, false, "the upgrade was stopped"); err != nil {
		return err
	}
	if err := leaveMigrations(e, &u); err != nil {
		return err
	}
	if err := leaveOutage(e, &u); err != nil {
		return err
	}
	if err := recordAbandoned(e, &u); err != nil {
		return err
	}
	if err := notePatchStopped(e, &u); err != nil {
		return err
	}
	if err := e.dropRun(u.ID); err != nil || u.Runs == 0 {
		return err
	}
	if u.Stop {
		u.Final, u.Ended = "stopped", e.at
	} else if c.By != "" && u.KeepsResult() {
		changeResult(&u, func(r *model.RunResult) { r.Closed = &model.Closed{By: c.By, At: e.at} })
	}
	return addToHistory(e, u)
}

// keepAsRelease stores a finished upgrade so that lagging members can still catch up with it. The upgrade can
// no longer be rolled back, so any hold or soak that delays its completion is cleared.
func keepAsRelease(e entry, u model.Upgrade) error {
	if !kind.Of(&u).MovesCluster {
		return park(e, u)
	}
	u.Options.Hold, u.Paused = false, nil
	u.Options.Soak, u.Soaked, u.SoakedAt = 0, 0, ""
	if err := e.dropStaged(); err != nil {
		return err
	}
	if err := e.updateHistory(); err != nil {
		return err
	}
	if err := addToHistory(e, u); err != nil {
		return err
	}
	return e.put(bucketRecords, keyRelease, u)
}

// changeUpgrade changes the upgrade with the given ID, and adds note, if any, to its transcript. change gets the run
// from a brief View, so it must not store a copy of it.
func changeUpgrade(e entry, id, note string, change func(*model.Upgrade) error) error {
	return changeUpgradeOf(e, id, "", note, change)
}

// changeUpgradeOf is like changeUpgrade for a change that concerns one member.
func changeUpgradeOf(e entry, id, member, note string, change func(*model.Upgrade) error) error {
	key, u, err := NewView(e.tx).Brief().findRun(id)
	if err != nil {
		return err
	}
	before := positionOf(&u, member)
	ended, irreversible := u.Ended, irreversibleStep(&u)
	if err := change(&u); err != nil {
		return err
	}
	if step := irreversibleStep(&u); step != irreversible && step != "" {
		if err := noteIrreversible(e, &u, step); err != nil {
			return err
		}
	}
	if u.Ended != ended && u.Ended != "" {
		if err := keepResult(e, &u); err != nil {
			return err
		}
	}
	if err := e.appendLine(&u, before, member, note); err != nil {
		return err
	}
	if err := e.addLine(u, member, note); err != nil {
		return err
	}
	return e.putRun(key, u)
}

// changeRecord calls do with the upgrade that has the given ID, from a brief View. It does not store the result.
func changeRecord(e entry, id string, do func(*model.Upgrade) error) error {
	_, u, err := NewView(e.tx).Brief().findRun(id)
	if err != nil {
		return err
	}
	return do(&u)
}
