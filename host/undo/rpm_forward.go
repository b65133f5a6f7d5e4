package undo

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/model"
)

// This file is forward.go for a host with dnf.

// keptUpdate is the rpm of an update that has gone back.
type keptUpdate struct {
	dnf.Header
	file string
}

func (db rpmDatabase) prepareForward(ctx context.Context, p pkgmgr.Patch, k Kept) ([]model.PackageChange, error) {
	updates, err := db.undoneUpdates(ctx, k)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, one := range k.Packages {
		if slices.Contains(k.Choice.Round.Forward, one.Name) {
			names = append(names, one.Name, one.Successor)
		}
	}
	chosen, err := withNeeded(ctx, updates, names)
	if err != nil {
		return nil, fmt.Errorf("the new versions cannot be installed again: %w", err)
	}
	k.Packages = slices.DeleteFunc(k.Packages, func(one keptPackage) bool {
		return chosen[one.Name] == "" && chosen[one.Successor] == ""
	})
	if err := writeRPMScript(p, transactionLines(slices.Sorted(maps.Values(chosen)), nil)); err != nil {
		return nil, err
	}
	return k.changes(), writeJSON(p.File(pkgmgr.UndoRecord), k)
}

// undoneUpdates returns the updates that can be installed again, by name.
func (db rpmDatabase) undoneUpdates(ctx context.Context, k Kept) (map[string]keptUpdate, error) {
	updates := map[string]keptUpdate{}
	for _, one := range k.going() {
		installed := db.header(one.Name)
		file := keptRPM(one.Name, one.To)
		if file == "" || installed.Version != one.From {
			continue
		}
		h, err := dnf.ReadRPM(ctx, file)
		if err != nil {
			return nil, err
		}
		if !db.locks.Forbid(installed, h) {
			updates[one.Name] = keptUpdate{h, file}
		}
	}
	return updates, nil
}

// withNeeded returns the files of the named updates, and of the others that share a source with them or that rpm asks for.
func withNeeded(ctx context.Context, updates map[string]keptUpdate, names []string) (map[string]string, error) {
	chosen := map[string]string{}
	choose := func(u keptUpdate) {
		for name, other := range updates {
			if other.Source == u.Source {
				chosen[name] = other.file
			}
		}
	}
	for _, name := range names {
		choose(updates[name]) // the zero value has no source
	}
	for {
		problems, err := dnf.UpgradeProblems(ctx, slices.Sorted(maps.Values(chosen)))
		if err != nil || len(problems) == 0 {
			return chosen, err
		}
		before := len(chosen)
		for _, p := range problems {
			for name, u := range updates {
				objects := p.Installed && p.Package == name
				wanted := !p.Installed && p.Concerns(u.Header)
				if objects || wanted {
					choose(u)
				}
			}
		}
		if p := problems[0]; len(chosen) == before {
			return nil, fmt.Errorf("%s %s %s", p.Subject, p.Kind, p.Package)
		}
	}
}
