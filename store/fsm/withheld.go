package fsm

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// The commands that change the list of withheld versions.
const (
	OpWithhold Op = "hosts.withhold" // its body is a model.Withheld
	OpAllow    Op = "hosts.allow"    // its body is an Allow
)

// Allow names the entries to remove: those of a package, that of one version, or those that a run has withheld.
type Allow struct {
	model.PackageVersion
	Run string `json:"run,omitempty"`
	// Prune removes only a person's entry with that very name and version, unless it is Blamed.
	Prune bool `json:"prune,omitempty" level:"11"`
}

func (c Allow) describe() string {
	if c.Run != "" {
		return "allowed the suspects of the run " + c.Run
	}
	return "allowed " + c.String()
}

// Withheld returns the withheld versions, sorted by package. Below IdentityLevel they follow from the history, and are not sorted.
func (v *View) Withheld() ([]model.Withheld, error) {
	b, err := behaviourIn(v.tx)
	if err != nil {
		return nil, err
	}
	if b.blames {
		return list[model.Withheld](v.tx, bucketWithheld)
	}
	runs, err := v.AllRuns()
	return append([]model.Withheld{}, patch.BarredAtLevel9(runs)...), err
}

// withhold adds or replaces an operator's entry. It returns ErrInvalid if a list would exceed patch.Limit.
func withhold(e entry, c model.Withheld) error {
	if patch.CheckWithheld(c.PackageVersion) != nil || len(c.Reason) > patch.ReasonLimit || c.Run != "" {
		return ErrInvalid
	}
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(all, func(w model.Withheld) bool { return w.Run != "" || w.String() == c.String() })
	if len(others) >= patch.OperatorLimit {
		return ErrInvalid
	}
	runs, err := NewView(e.tx).Runs()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(runs, func(u *model.Upgrade) bool { return u.Status() == "working" && len(u.Withheld) >= patch.Limit }) {
		return ErrInvalid
	}
	return addWithheld(e, []model.Withheld{c})
}

// addWithheld stores entries, and takes them out of the approvals and the open patches. A failure never replaces an
// operator's entry.
func addWithheld(e entry, entries []model.Withheld) error {
	if len(entries) == 0 {
		return nil
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	for _, one := range entries {
		key := []byte(one.String())
		old, known, err := get[model.Withheld](e.tx, bucketWithheld, key)
		if err != nil {
			return err
		}
		one.At = e.at
		if known && one.Run == "" && (old.Run != "" || old.Downgraded || old.Blamed) && b.marksBlamed {
			one.At = old.At // which it shares with the other suspects of that failure
		}
		blamed := known && (old.Blamed || old.ByHand() != one.ByHand())
		if known && old.Run == "" && one.Run != "" {
			one = old
		}
		one.Blamed = blamed && b.marksBlamed
		if err := put(e.tx, bucketWithheld, key, one); err != nil {
			return err
		}
	}
	if err := trimWithheld(e); err != nil {
		return err
	}
	if err := takeApprovalsBack(e, entries); err != nil {
		return err
	}
	return withholdFromRuns(e, entries)
}

// trimWithheld drops the entries of the oldest failures from a list that is too long.
func trimWithheld(e entry) error {
	all, err := NewView(e.tx).Withheld()
	surplus := len(all) - patch.Limit
	if err != nil || surplus <= 0 {
		return err
	}
	all = slices.DeleteFunc(all, func(w model.Withheld) bool { return w.Run == "" })
	slices.SortStableFunc(all, func(a, b model.Withheld) int { return cmp.Compare(a.At, b.At) })
	return dropWithheld(e, all[:min(surplus, len(all))])
}

func dropWithheld(e entry, entries []model.Withheld) error {
	for _, w := range entries {
		if err := e.tx.Bucket(bucketWithheld).Delete([]byte(w.String())); err != nil {
			return err
		}
	}
	return nil
}

func withholdFromRuns(e entry, entries []model.Withheld) error {
	runs, err := NewView(e.tx).Runs()
	if err != nil {
		return err
	}
	for _, run := range runs {
		var added []model.PackageVersion
		var names []string
		for _, one := range entries {
			accepted := one.Run != "" && patch.RetriesFailed(run.Options)
			if !accepted && !slices.Contains(run.Withheld, one.PackageVersion) {
				added = append(added, one.PackageVersion)
				names = append(names, one.String())
			}
		}
		if len(added) == 0 || !patch.Updates(run) || run.Status() != "working" {
			continue
		}
		note := "withheld by " + entries[0].By + ", also from the hosts that have not begun to install: " + natural.List(names, patch.Few)
		err := changeUpgrade(e, run.ID, note, func(u *model.Upgrade) error {
			u.Withheld = slices.Concat(u.Withheld, added)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// allow returns ErrNotFound if c names no entry.
func allow(e entry, c Allow) error {
	all, err := NewView(e.tx).Withheld()
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(w model.Withheld) bool {
		if c.Run != "" {
			return w.Run != c.Run
		}
		if c.Prune {
			return w.String() != c.String() || !w.ByHand() || w.Blamed
		}
		named := w.Package == c.Package || w.Source != "" && w.Source == c.Source
		return !named || !patch.VersionCovers(c.PackageVersion, w.Version)
	})
	if len(all) == 0 {
		return ErrNotFound
	}
	// An entry may be older than DataLevel, or an approval may have been on its way while the entry was written.
	if err := takeApprovalsBack(e, all); err != nil {
		return err
	}
	return dropWithheld(e, all)
}
