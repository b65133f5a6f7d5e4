package undo

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// This file installs new versions again, after their undo has harmed a daemon.

func (k Kept) goesForward() bool { return len(k.Choice.Round.Forward) > 0 }

func (all entries) prepareForward(ctx context.Context, p pkgmgr.Patch, k Kept) (changes []model.PackageChange, err error) {
	k.Packages = slices.DeleteFunc(k.Packages, func(one keptPackage) bool {
		e := all[one.Name]
		return one.Stays != "" || e.Is("hold") || e.Present() && e.Version != one.From
	})
	debs := map[string]string{}
	var wanted []model.PackageChange
	for _, one := range k.Packages {
		if file := one.newDeb(); file != "" {
			debs[one.Name] = file
		}
		if slices.ContainsFunc(k.Choice.Round.Forward, func(name string) bool { return all.source(name) == all.source(one.Name) }) {
			wanted = append(wanted, one.PackageChange)
		}
	}
	if err := offer(ctx, p, debs); err != nil {
		return nil, err
	}
	t, err := apt.Simulate(ctx, append(undoArgs(p, wanted), "--no-remove"))
	if err != nil {
		return nil, fmt.Errorf("the new versions cannot be installed again: %w", err)
	}
	k.Packages = slices.DeleteFunc(k.Packages, func(one keptPackage) bool { return t.Version(one.Name) != one.To })
	var marks string
	for _, one := range k.Packages {
		changes = append(changes, one.PackageChange)
		if system.IsNew(one.PackageChange) {
			marks += "apt-mark auto " + shellword.Quote(one.Name) + " || finish apt-mark\n"
		}
	}
	lines := "apt-get --quiet --yes --no-remove " + shellword.Join(undoArgs(p, changes)...) + " || finish apt-get\n" + marks
	if err := os.WriteFile(p.File("undo.sh"), fmt.Appendf(nil, undoScript, lines), 0o600); err != nil {
		return nil, err
	}
	return changes, writeJSON(p.File(pkgmgr.UndoRecord), k)
}

// newDeb returns the kept deb of the update, or "".
func (one keptPackage) newDeb() string {
	name, foreign, _ := strings.Cut(one.Name, ":")
	for _, arch := range []string{cmp.Or(foreign, one.Old.Arch), "*"} {
		e := apt.Paragraph{Package: deb.Package{Name: name, Version: one.To, Arch: arch}}
		if files, _ := filepath.Glob(KeptDir + "*" + keptDebs + debName(e)); len(files) > 0 { // names have no special characters
			return files[0]
		}
	}
	return ""
}
