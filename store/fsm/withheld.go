package fsm

import (
	"slices"

	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

// The commands that change the list of withheld versions.
const (
	OpWithhold Op = "hosts.withhold" // its body is a model.Withheld
	OpAllow    Op = "hosts.allow"    // its body is a model.PackageVersion
)

// Withheld returns the withheld versions, sorted by package.
func (v *View) Withheld() ([]model.Withheld, error) {
	return list[model.Withheld](v.tx, bucketWithheld)
}

// withhold adds or replaces an entry. It returns ErrInvalid if a list would exceed withheld.Limit.
func withhold(e entry, c model.Withheld) error {
	if withheld.Check(c.PackageVersion) != nil || len(c.Reason) > withheld.ReasonLimit {
		return ErrInvalid
	}
	key := []byte(c.String())
	if recordIn(e.tx, bucketWithheld, key) == nil && !fewer(e.tx, bucketWithheld, withheld.Limit) {
		return ErrInvalid
	}
	runs, err := NewView(e.tx).Runs()
	if err != nil {
		return err
	}
	runs = slices.DeleteFunc(runs, func(u *model.Upgrade) bool {
		return !hostrun.Updates(u) || u.Status() != "working" || slices.Contains(u.Withheld, c.PackageVersion)
	})
	if slices.ContainsFunc(runs, func(u *model.Upgrade) bool { return len(u.Withheld) >= withheld.Limit }) {
		return ErrInvalid
	}
	for _, run := range runs {
		note := c.String() + " is withheld by " + c.By + ": hosts that have not begun to install leave it out"
		err := changeUpgrade(e, run.ID, note, func(u *model.Upgrade) error {
			u.Withheld = append(slices.Clip(u.Withheld), c.PackageVersion)
			return nil
		})
		if err != nil {
			return err
		}
	}
	c.At = e.at
	return put(e.tx, bucketWithheld, key, c)
}

// allow removes the entries of a package, or only that of one version. It returns ErrNotFound if there is none.
func allow(e entry, c model.PackageVersion) error {
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(w model.Withheld) bool { return w.Package != c.Package || !withheld.Covers(c, w.Version) })
	if len(all) == 0 {
		return ErrNotFound
	}
	for _, w := range all {
		if err := e.tx.Bucket(bucketWithheld).Delete([]byte(w.String())); err != nil {
			return err
		}
	}
	return nil
}
