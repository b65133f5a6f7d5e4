package fsm

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
)

// UpgradeRef names an upgrade: stop it, or clear it away.
type UpgradeRef struct {
	ID   string `json:"id"`
	Note string `json:"note"`
}

// UpgradeStart begins a staged upgrade, or goes on with a failed one.
type UpgradeStart struct {
	ID      string           `json:"id"`
	Options model.Options    `json:"options"`
	Members []model.Progress `json:"members"` // the plan
	Note    string           `json:"note"`
}

// UpgradeMove moves an upgrade from a phase, if it is still in it, to another.
type UpgradeMove struct {
	ID    string      `json:"id"`
	From  model.Phase `json:"from"`
	To    model.Phase `json:"to"`
	Note  string      `json:"note"`
	Final string      `json:"final"` // one line, when To is an end
}

// UpgradeElapsed is how long a wait has lasted, over all leaders.
type UpgradeElapsed struct {
	ID     string        `json:"id"`
	For    string        `json:"for"`
	Passed time.Duration `json:"passed"`
}

// UpgradeWait is UpgradeElapsed with what stands in the way.
type UpgradeWait struct {
	ID   string     `json:"id"`
	Wait model.Wait `json:"wait"`
}

// UpgradeProof is what was found out about the new version at work.
type UpgradeProof struct {
	ID    string      `json:"id"`
	Proof model.Proof `json:"proof"`
	Note  string      `json:"note"`
}

// UpgradeSoak is how much of the soak has passed, over all leaders.
type UpgradeSoak struct {
	ID     string        `json:"id"`
	Run    int           `json:"run"`
	Passed time.Duration `json:"passed"`
}

// UpgradeComplete moves the cluster version: the upgrade cannot be rolled back any more.
type UpgradeComplete struct {
	ID      string `json:"id"`
	Version string `json:"version"`
	Note    string `json:"note"`

	// Without are the ids of the members that an operator decided not to wait for.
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
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseStaged && u.Phase != model.PhaseFailed || rollingBack(u) {
			return ErrConflict
		}
		if u.Runs > 0 && b.historyPerRun {
			if err := addToHistory(e, *u); err != nil {
				return err
			}
		}
		u.Phase, u.Since, u.Final = model.PhaseChecking, e.at, ""
		u.Paused, u.Rollback, u.Back, u.Proof = nil, "", "", nil
		u.Stop, u.Turn, u.Wait = false, nil, model.Wait{}
		u.Options, u.Members, u.Schedule = c.Options, c.Members, nil
		u.Ended, u.Soaked, u.SoakedAt, u.Asked = "", 0, "", ""
		u.Impact, u.Pass, u.Approved = nil, "", ""
		u.MoreTurns, u.Waves = nil, 0
		setScheduleIssues(u)
		if err := endMigration(e, u, false, "the upgrade was started again"); err != nil {
			return err
		}
		u.Runs++
		if u.Runs == 1 || b.historyPerRun {
			u.Started = e.at
		}
		return nil
	})
}

// rollingBack reports whether a member that failed is being reverted, or a rollback of all
// is asked for.
func rollingBack(u *model.Upgrade) bool {
	return u.Rollback != "" || u.Turn != nil && u.Turn.Back
}

// moveUpgrade never moves while a member is being upgraded: a phase ends with its turns.
func moveUpgrade(e entry, c UpgradeMove) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != c.From || u.Turn != nil {
			return ErrConflict
		}
		u.Phase, u.Since, u.Final, u.Wait = c.To, e.at, c.Final, model.Wait{}
		if c.To == model.PhaseVerifying {
			u.Pass = ""
		}
		if c.To == model.PhaseFinished || c.To == model.PhaseFailed {
			u.Ended = e.at
		}
		return nil
	})
}

// noteUpgrade adds a line to the transcript and changes nothing else.
func noteUpgrade(e entry, c UpgradeRef) error {
	return changeUpgrade(e, c.ID, c.Note, func(*model.Upgrade) error { return nil })
}

// noteElapsed never lets a wait grow younger.
func noteElapsed(e entry, c UpgradeElapsed) error {
	return changeUpgrade(e, c.ID, "", func(u *model.Upgrade) error {
		if u.Wait.For == c.For && u.Wait.Passed >= c.Passed {
			return ErrConflict
		}
		return setWait(e, u, model.Wait{For: c.For, Passed: c.Passed})
	})
}

// noteWait never lets a wait grow younger.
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

// soakUpgrade never lets a soak get shorter again.
func soakUpgrade(e entry, c UpgradeSoak) error {
	return changeUpgrade(e, c.ID, "", func(u *model.Upgrade) error {
		beforePoint := kind.Of(u).HasPasses && u.Phase == model.PhaseRolling
		if u.Phase != model.PhaseFinished && !beforePoint || u.Completed || u.Runs != c.Run || u.Soaked >= c.Passed {
			return ErrConflict
		}
		u.Soaked, u.SoakedAt = c.Passed, e.at
		return nil
	})
}

// completeUpgrade asks of the records themselves that every member runs the
// target, but for those that an operator named. It never lowers the cluster version,
// and forgets that the build failed before: it runs everywhere.
func completeUpgrade(e entry, c UpgradeComplete) error {
	if _, u, err := findUpgrade(e, c.ID); err == nil && !kind.Of(&u).MovesCluster {
		return completeServices(e, c)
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
		return nil
	})
	if err != nil {
		return err
	}
	cluster.Version = c.Version
	return e.put(bucketRecords, keyCluster, cluster)
}

// clearUpgrade removes the record, but never while a member is being upgraded or may
// still claim: the claim and this exclude each other by the order of the log. One that
// finished becomes the release that runs.
func clearUpgrade(e entry, c UpgradeRef) error {
	key, u, err := findUpgrade(e, c.ID)
	switch {
	case err != nil:
		return err
	case !bytes.Equal(key, keyUpgrade):
		return ErrConflict // unstaged before
	case u.Phase == model.PhaseFinished && u.Rollback != "":
		return ErrConflict // it is to be rolled back
	case !kind.Of(&u).MovesCluster && u.Turn != nil:
		return ErrConflict // a late host would lose its turn in the middle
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
	if err := e.drop(bucketRecords, keyUpgrade); err != nil || u.Runs == 0 {
		return err
	}
	if u.Stop {
		u.Final, u.Ended = "stopped", e.at
	}
	return addToHistory(e, u)
}

// keepAsRelease keeps a finished upgrade where late members still find it. It cannot be
// rolled back any more, so that there is nothing to hold its completion for.
func keepAsRelease(e entry, u model.Upgrade) error {
	if !kind.Of(&u).MovesCluster {
		return park(e, u)
	}
	u.Options.Hold, u.Paused = false, nil
	u.Options.Soak, u.Soaked, u.SoakedAt = 0, 0, ""
	if err := e.drop(bucketRecords, keyUpgrade); err != nil {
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

// findUpgrade is where the upgrade of that id is kept: the one people deal with, or
// the release that runs since one was unstaged.
func findUpgrade(e entry, id string) (key []byte, u model.Upgrade, err error) {
	for _, key := range [][]byte{keyUpgrade, keyRelease} {
		u, ok, err := upgradeIn(e.tx, e.known, key)
		if err != nil {
			return nil, u, err
		}
		if ok && u.ID == id {
			return key, u, nil
		}
	}
	return nil, u, ErrConflict
}

// changeUpgrade changes the upgrade of that id, and no other, and adds a line
// to its transcript if there is something to tell.
func changeUpgrade(e entry, id, note string, change func(*model.Upgrade) error) error {
	return changeUpgradeOf(e, id, "", note, change)
}

// changeUpgradeOf is changeUpgrade for what is about one member.
func changeUpgradeOf(e entry, id, member, note string, change func(*model.Upgrade) error) error {
	key, u, err := findUpgrade(e, id)
	if err != nil {
		return err
	}
	before := positionOf(&u, member)
	if err := change(&u); err != nil {
		return err
	}
	if err := e.appendLine(&u, before, member, note); err != nil {
		return err
	}
	return errors.Join(e.addLine(u, member, note), e.putUpgrade(key, u))
}

// changeRecord passes the upgrade of that id to do, and does not write it.
func changeRecord(e entry, id string, do func(*model.Upgrade) error) error {
	_, u, err := findUpgrade(e, id)
	if err != nil {
		return err
	}
	return do(&u)
}
