package pkgmgr

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// WithheldFile is the host's copy of the cluster's withheld versions. Its names are compared with those that the
// package manager has resolved, and written as a Bar. They never reach a command.
const WithheldFile = system.PatchDir + "/withheld.json"

// Withheld names the changes that WithheldFile keeps out.
func Withheld(ctx context.Context, m Manager, builds patch.Builds, changes []model.PackageChange) ([]string, error) {
	list, err := disk.ReadOptional[[]model.PackageVersion](WithheldFile)
	if err != nil {
		return nil, err
	}
	return WithheldBy(ctx, m, builds, list, changes)
}

// WithheldBy names the changes that a list keeps out.
func WithheldBy(ctx context.Context, m Manager, builds patch.Builds, list []model.PackageVersion,
	changes []model.PackageChange) ([]string, error) {
	if len(list) == 0 || len(changes) == 0 {
		return nil, nil
	}
	sources := m.Builds(ctx).Sources()
	if len(sources) == 0 {
		return nil, errors.New("the package database cannot be read, so it is unknown which updates are withheld: repair it")
	}
	return builds.Withheld(changes, list, sources), nil
}

// withheldNames is the file of a patch that names the updates which were withheld from it, at its freeze or later.
const withheldNames = "withheld"

// Withheld returns the names that AddWithheld has recorded.
func (p Patch) Withheld() []string { return strings.Fields(disk.ReadText(p.File(withheldNames))) }

// AddWithheld records updates as withheld. NoteBlocked then takes them out of the frozen list.
func (p Patch) AddWithheld(names []string) error {
	before := p.Withheld()
	all := slices.Concat(before, names)
	slices.Sort(all)
	all = slices.Compact(all)
	if len(all) == len(before) {
		return nil
	}
	return durable.WriteBytes(p.File(withheldNames), 0o644, []byte(strings.Join(all, "\n")))
}
