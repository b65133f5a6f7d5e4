package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// A host may still be behind after a service upgrade has finished. When such an upgrade is unstaged, or the
// next one is staged, it is parked: its record and package are kept. Once the host is back and no other package is
// in its place, the host's member makes the parked upgrade current again (recalls it) and takes a normal turn.

var keyParked = []byte("parked")

// Parked returns the parked upgrades, the oldest first.
func (v *View) Parked() ([]model.Upgrade, error) {
	all, _, err := get[[]model.Upgrade](v.tx, bucketRecords, keyParked)
	return all, err
}

// changeParked rewrites the parked upgrades, and drops those with no lagging host.
func changeParked(e entry, change func([]model.Upgrade) []model.Upgrade) error {
	all, err := NewView(e.tx).Parked()
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(change(all), func(u model.Upgrade) bool { return !slices.ContainsFunc(u.Members, lags) })
	return putList(e, keyParked, all)
}

// park moves a finished service upgrade to the parked list. It replaces parked upgrades of the same services.
func park(e entry, u model.Upgrade) error {
	if !u.Completed {
		if err := forgetDropped(e, &u); err != nil {
			return err
		}
		if err := passPoints(e, &u); err != nil {
			return err
		}
		if err := noteRelease(e, &u); err != nil {
			return err
		}
	}
	if err := leaveMigrations(e, &u); err != nil {
		return err
	}
	u.Completed, u.Paused = true, nil
	if err := e.dropRun(u.ID); err != nil {
		return err
	}
	if replaced, err := replaceInHistory(e, u); err != nil {
		return err
	} else if !replaced {
		if err := addToHistory(e, u); err != nil {
			return err
		}
	}
	if !kind.Of(&u).HasPackage {
		return nil
	}
	return changeParked(e, func(all []model.Upgrade) []model.Upgrade {
		return append(slices.DeleteFunc(all, func(old model.Upgrade) bool {
			return slices.ContainsFunc(old.Archive.Services, func(b model.ServiceBuild) bool { return u.Archive.Build(b.Name) != nil })
		}), u)
	})
}

// recallUpgrade lets a lagging member catch up. It makes a parked upgrade the current one, or clears the
// current one so that the member can follow the theseusd release.
func recallUpgrade(e entry, c UpgradeMember) error {
	v := NewView(e.tx)
	parked, err := v.Parked()
	if err != nil {
		return err
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(parked, func(u model.Upgrade) bool { return u.ID == c.ID })
	if i >= 0 && b.separatesServices {
		return recallSeparate(e, parked[i], c)
	}
	if err := mayStage(e, model.Archive{}); err != nil {
		return err
	}
	runs, err := barringLateMembers(e)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(runs, func(u *model.Upgrade) bool { return !Over(u) }) {
		return ErrConflict
	}
	release, err := v.Release()
	if err != nil {
		return err
	}
	if release != nil && release.ID == c.ID {
		if len(runs) == 0 || kind.Of(runs[0]).MovesCluster {
			return ErrConflict
		}
		return vacate(e)
	}
	if i < 0 {
		return ErrConflict
	}
	u := parked[i]
	if err := unpark(e, &u, c.Member); err != nil {
		return err
	}
	if err := vacate(e); err != nil {
		return err
	}
	if err := e.putStaged(u); err != nil {
		return err
	}
	return noteRecall(e, c)
}

// unpark takes an upgrade off the parked list, and queues a member in it.
func unpark(e entry, u *model.Upgrade, member string) error {
	if err := hostReturned(e, u, member); err != nil {
		return err
	}
	return changeParked(e, func(all []model.Upgrade) []model.Upgrade {
		return slices.DeleteFunc(all, func(old model.Upgrade) bool { return old.ID == u.ID })
	})
}

func noteRecall(e entry, c UpgradeMember) error {
	return changeUpgradeOf(e.about(model.LineStep), c.ID, c.Member, c.Note, func(*model.Upgrade) error { return nil })
}
