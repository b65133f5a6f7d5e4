package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
)

// From WayBackLevel on, each package of services has an upgrade of its own, which is keyed like a patch. One that an earlier
// level has left in the place of the staged package moves at its next change. A name has at most one upgrade that is started and
// open, and beside it at most one that is staged.

// Separate reports whether a package has an upgrade of its own at a protocol level.
func Separate(level int, a model.Archive) bool { return level >= WayBackLevel && kind.Ships(a) }

// Rivals reports whether two packages need the same place.
func Rivals(level int, a, b model.Archive) bool {
	if Separate(level, a) || Separate(level, b) {
		return kind.Ships(a) && kind.Ships(b) && a.SharesName(b)
	}
	return true
}

// namesakes returns the other upgrades on record that have the name of a separate one.
func namesakes(e entry, u *model.Upgrade) ([]*model.Upgrade, error) {
	all, err := NewView(e.tx).Runs()
	return slices.DeleteFunc(all, func(other *model.Upgrade) bool {
		return other.ID == u.ID || !Rivals(WayBackLevel, u.Archive, other.Archive)
	}), err
}

// staysOnRecord reports whether a completed run has work left that the package or the start of another must not cut short.
func staysOnRecord(level int, u *model.Upgrade) bool {
	waits := func(row model.Progress) bool { return row.Step == model.StepWaiting }
	return Separate(level, u.Archive) && (service.HasWork(u) || slices.ContainsFunc(u.Members, waits))
}

// addSeparate puts a separate upgrade on record, in place of the completed ones of its name.
func addSeparate(e entry, u model.Upgrade) error {
	earlier, err := namesakes(e, &u)
	if err != nil {
		return err
	}
	for _, old := range earlier {
		if !Over(old) {
			continue
		}
		if err := park(e, *old); err != nil {
			return err
		}
	}
	return e.addKeyed(u)
}

// endEarlier ends the earlier upgrades of the name of a separate one that starts. It refuses the start unless the rules of
// package service allow that. It returns the lines for the transcript of the new run.
func endEarlier(e entry, c UpgradeStart) (notes []string, err error) {
	v := NewView(e.tx)
	r, err := v.Recorded("")
	if err != nil {
		return nil, err
	}
	_, u, err := v.Brief().findRun(c.ID)
	if err != nil || !Separate(r.Level, u.Archive) {
		return nil, err
	}
	earlier, err := namesakes(e, &u)
	if err != nil {
		return nil, err
	}
	for _, old := range earlier {
		note, err := endForNext(e, old, u.Archive, c)
		if err != nil {
			return nil, err
		}
		if note != "" {
			notes = append(notes, note)
		}
	}
	return notes, nil
}

func endForNext(e entry, old *model.Upgrade, next model.Archive, c UpgradeStart) (note string, err error) {
	v := NewView(e.tx).Brief()
	estate, err := v.estate()
	if err != nil {
		return "", err
	}
	d, err := v.ServiceData()
	if err != nil {
		return "", err
	}
	switch {
	case Over(old):
		return "", park(e, *old)
	case service.Replaceable(old, estate.Members, d) && old.Outage == nil:
		note = old.Archive.Title() + " replaced with " + next.Title() + " by " + c.By
		return note, clearUpgrade(e, UpgradeRef{ID: old.ID, By: c.By, Note: note})
	case !service.Supersedable(old) || len(service.Uncovered(old, c.Members)) > 0:
		return "", ErrConflict
	}
	if err := markCompleted(e, old.ID, "completed by "+c.By+", with the start of "+next.Title()); err != nil {
		return "", err
	}
	_, completed, err := findUpgrade(e, old.ID)
	if err != nil {
		return "", err
	}
	return "this start has ended the soak of " + old.Archive.Title() + ", and has completed that upgrade", park(e, completed)
}

// recallSeparate puts a parked upgrade back on record, unless a later package of its name is there.
func recallSeparate(e entry, u model.Upgrade, c UpgradeMember) error {
	later, err := namesakes(e, &u)
	if err != nil {
		return err
	}
	replaced, err := isStagingRival(e, u.Archive)
	if err != nil {
		return err
	}
	if len(later) > 0 || replaced {
		return ErrConflict
	}
	if err := unpark(e, &u, c.Member); err != nil {
		return err
	}
	if err := e.addKeyed(u); err != nil {
		return err
	}
	return noteRecall(e, c)
}

// isStagingRival reports whether a package is being staged that needs the place of another.
func isStagingRival(e entry, a model.Archive) (bool, error) {
	v := NewView(e.tx)
	s, err := v.Staging()
	if s == nil {
		return false, err
	}
	r, err := v.Recorded("")
	return Rivals(r.Level, s.Archive, a), err
}

// withOutage returns the run on record whose outage fits, from a brief View, or nil.
func withOutage(e entry, fits func(*model.Upgrade) bool) (*model.Upgrade, error) {
	all, err := NewView(e.tx).Brief().Runs()
	for _, u := range all {
		if u.Outage != nil && fits(u) {
			return u, err
		}
	}
	return nil, err
}
