package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/system"
)

// This file finds the rpms that cannot go back without one that stays. After the patch it asks rpm, and not dnf: dnf cannot say
// which of some files it could install if it may also remove packages, and the update may have broken its Python.

// markSets makes the packages stay that are built with one that stays, or that replace it or are replaced by it.
func (k Kept) markSets(source func(name string) string) {
	sources := map[string]string{}
	for _, one := range k.Packages {
		sources[one.Name] = source(one.Name)
	}
	var next []keptPackage // those that stay, and whose sets are not marked yet
	for _, one := range k.Packages {
		if one.Stays != "" {
			next = append(next, one)
		}
	}
	for ; len(next) > 0; next = next[1:] {
		other := next[0]
		for _, one := range k.going() {
			switch {
			case one.Name == other.Successor:
				one.Stays = "it replaces " + other.Name + ", which cannot come back"
			case one.Successor == other.Name:
				one.Stays = "replaced by " + other.Name + ", which stays"
			case sources[one.Name] == sources[other.Name]:
				one.Stays = "built with " + other.Name + ", which stays"
			default:
				continue
			}
			next = append(next, *one)
		}
	}
}

func (db rpmDatabase) tie(ctx context.Context, k Kept) error {
	for _, one := range k.going() {
		if foundation.MatchString(db.source(one.Name)) { // an earlier release has secured it
			one.Stays = foundationStays
		} else if twin := db.twinOutside(k, one.Name); twin != "" && !system.IsNew(one.PackageChange) {
			one.Stays = "built with " + twin + ", which stays"
		}
	}
	for {
		k.markSets(db.source)
		problems, err := db.problems(ctx, k)
		if err != nil {
			return err
		}
		before := len(k.going())
		if err := db.markCauses(k, problems); err != nil || len(k.going()) == before {
			return err
		}
	}
}

// twinOutside returns the same package for the other architecture, if it has the new version and is no part of k. rpm may
// take it for an earlier version, and remove it.
func (db rpmDatabase) twinOutside(k Kept, name string) string {
	twin, isForeign := strings.CutSuffix(name, ":i686")
	if !isForeign {
		twin += ":i686"
	}
	version := db.header(twin).Version
	if version == "" || version != db.header(name).Version || slices.Contains(system.NamesOf(k.changes()), twin) {
		return ""
	}
	return twin
}

// oldRPMs returns the files of the packages that go back.
func (k Kept) oldRPMs() (files []string) {
	for _, one := range k.updates() {
		files = append(files, one.Dir.file(one.File))
	}
	return files
}

// removals returns the installed packages that the patch has added, and that go.
func (db rpmDatabase) removals(k Kept) (all []dnf.Header) {
	for _, one := range k.going() {
		if system.IsNew(one.PackageChange) {
			all = append(all, db.builds[one.Name]...)
		}
	}
	return all
}

// lastProblems caches rpm's answer. Each status of the host asks the same question, which can take seconds.
var lastProblems struct {
	sync.Mutex
	question string
	answer   []dnf.Problem
}

// problems returns rpm's objections to the downgrades and to the removals. It cannot test both in one transaction.
func (db rpmDatabase) problems(ctx context.Context, k Kept) ([]dnf.Problem, error) {
	last := &lastProblems
	last.Lock()
	defer last.Unlock()
	question := fmt.Sprint(db.key, db.versions(), k.oldRPMs(), k.reversed())
	if question == last.question {
		return last.answer, nil
	}
	ofOld, err := dnf.UpgradeProblems(ctx, k.oldRPMs())
	if err != nil {
		return nil, fmt.Errorf("%w; if an rpm in %s* is damaged, delete it, and `theseus host undo` takes the other packages back",
			err, KeptDir)
	}
	ofAdded, err := dnf.EraseProblems(ctx, db.removals(k))
	if err != nil {
		return nil, err
	}
	last.question = question
	last.answer = append(ofOld, ofAdded...)
	return last.answer, nil
}

// markCauses makes the packages stay that cause problems. It fails for a problem without a known cause.
func (db rpmDatabase) markCauses(k Kept, problems []dnf.Problem) error {
	going := k.going()
	for _, p := range problems {
		objectorGoes := slices.ContainsFunc(going, func(one *keptPackage) bool { return one.Name == p.Package })
		vanishes := p.Installed && objectorGoes
		if vanishes || db.endsWithRemoval(p, going) {
			continue
		}
		var explained bool
		for _, one := range going {
			if why := db.whyCause(p, *one); why != "" {
				one.Stays = cmp.Or(one.Stays, why)
				explained = true
			}
		}
		if !explained {
			return fmt.Errorf("the old versions do not fit the other packages: %s %s %s; the old rpms are in %s, for a repair by hand",
				p.Subject, p.Kind, p.Package, KeptDir)
		}
	}
	return nil
}

// endsWithRemoval reports whether a problem is the conflict of an old version with a package that the undo removes.
func (db rpmDatabase) endsWithRemoval(p dnf.Problem, going []*keptPackage) bool {
	if p.Installed || p.Kind != dnf.Conflicts {
		return false
	}
	return slices.ContainsFunc(going, func(one *keptPackage) bool {
		return system.IsNew(one.PackageChange) && p.Concerns(db.header(one.Name))
	})
}

// whyCause returns how the undo of a package causes a problem, or "".
func (db rpmDatabase) whyCause(p dnf.Problem, one keptPackage) string {
	objector := p.Package + " " + db.header(p.Package).Version
	switch {
	case p.Kind == dnf.SharedFile:
		if p.Other == one.Name {
			return "the old version has " + p.Subject + ", which now belongs to " + objector
		}
	case !p.Installed:
		if p.Package == one.Name && p.Kind == dnf.Needed {
			return "the old version needs " + p.Subject
		} else if p.Package == one.Name {
			return "the old version conflicts with " + p.Subject
		}
	case p.Kind == dnf.Needed:
		if p.Concerns(db.header(one.Name)) {
			return "needed by " + objector
		}
	case p.Concerns(db.header(one.Name)), p.Concerns(dnf.Header{Provides: []string{one.Old.Name}}):
		return objector + " conflicts with the old version"
	}
	return ""
}
