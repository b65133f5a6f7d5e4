package adopt

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model/manifest"
)

// holds is an adoption's plan for putting the distribution's packages on hold, as apt-mark hold does, so that
// apt does not overwrite the adopted files.
type holds struct {
	records.Service
	owners  map[string][]string
	hold    []string
	notes   []string
	before  records.Tree // the current tree of an earlier adoption
	adopted records.Adoption
}

// planHolds finds the distribution's packages that own the adopted files. It records them in a.Holds, so that
// releasing the service lifts their holds. Packages that the operator already holds are not recorded.
func planHolds(ctx context.Context, s records.Service, a *records.Adoption) (h holds, err error) {
	system := deploy.Distro{Root: s.Root}
	h.Service, h.adopted = s, *a
	h.before, _ = s.ReadCurrent() // a first adoption has no current tree
	if h.owners, err = system.Owners(ctx, a.Paths); err != nil {
		return h, fmt.Errorf("find the packages that own the files of %s: %w", s.Name, err)
	}
	names := slices.Sorted(maps.Keys(h.owners))
	if len(names) == 0 {
		return h, nil
	}
	if !system.Dpkg() {
		h.notes = []string{"keep the package manager from replacing the links: dnf versionlock add " + strings.Join(names, " ") + " (with zypper: zypper addlock)"}
		return h, nil
	}
	shared := othersHolds(s)
	for _, name := range names {
		p, err := system.Package(ctx, name)
		if err != nil {
			return h, err
		}
		if !p.Held {
			h.hold = append(h.hold, name)
		}
		if (!p.Held || slices.Contains(shared, name)) && !slices.Contains(a.Holds, name) {
			a.Holds = append(a.Holds, name)
		}
	}
	h.notes = []string{"apt no longer upgrades " + strings.Join(names, ", ") + " (see apt-mark showhold): their security updates now come as Theseus packages"}
	return h, nil
}

func (h holds) apply(ctx context.Context) error {
	if err := disk.WriteJSON(h.File(records.OwnersFile), h.owners); err != nil {
		return err
	}
	if err := (deploy.Distro{Root: h.Root}).Hold(ctx, h.hold); err != nil {
		return fmt.Errorf("hold %s: %w: if apt is running, wait for it and %s", strings.Join(h.hold, ", "), err, h.AdoptAgain())
	}
	return h.recordDebs(ctx)
}

// releasedDebs returns the path of a file that is written when the service is released. It records the Debian
// packages of the files that dpkg did not install.
func releasedDebs(s records.Service) string {
	return s.Root + records.TreesDir + "/." + s.Name + ".released"
}

// recordDebs stores which Debian packages a baseline's files come from. A baseline is the tree that an
// adoption copies from the installed files. Normally the packages are those that dpkg has installed, but a
// baseline made from a changed or released tree keeps that tree's packages.
func (h holds) recordDebs(ctx context.Context) error {
	system := deploy.Distro{Root: h.Root}
	t, err := h.ReadCurrent()
	if err != nil || !t.Baseline || len(t.Debs.Own) > 0 || !system.Dpkg() {
		return err
	}
	_, names, err := h.Service.Owners(h.adopted)
	if err != nil {
		return err
	}
	sums, err := system.Sums(ctx, names)
	if err != nil {
		return err
	}
	if h.before.Image == "" {
		if h.before.Debs, err = disk.ReadOptional[manifest.Debs](releasedDebs(h.Service)); err != nil {
			return err
		}
	}
	for _, name := range names {
		p, err := system.Package(ctx, name)
		if err != nil {
			return err
		}
		known := p.Version != ""
		if (h.before.Image != "" || len(h.before.Debs.Own) > 0) && len(sums) > 0 && !sums.Cover(h.TreeDir(t.Image), h.owners[name]) {
			p.Package, known = h.before.DebNamed(p.Name)
		}
		if known {
			t.Debs.Own = append(t.Debs.Own, deb.Package{Name: p.Name, Version: p.Version, Arch: p.Arch})
		}
	}
	return h.WriteTree(t)
}

// othersHolds returns the packages that other services have held.
func othersHolds(s records.Service) (names []string) {
	all, _ := records.ServicesBelow(s.Root)
	for _, other := range all {
		if a, err := other.ReadAdoption(); err == nil && other != s {
			names = append(names, a.Holds...)
		}
	}
	return names
}

// liftHolds lifts the package holds of an adoption. It keeps a hold if another service needs it, or if the
// restored files differ from the version that dpkg has installed. version is the service's version, or "" if
// the files are the ones that dpkg installed.
func liftHolds(ctx context.Context, s records.Service, a records.Adoption, version string) (notes []string, err error) {
	system, shared := deploy.Distro{Root: s.Root}, othersHolds(s)
	held := map[string]deb.Package{}
	for _, name := range a.Holds {
		p, err := system.Package(ctx, name)
		if err != nil {
			return nil, err
		}
		if p.Held {
			held[name] = p.Package
		}
	}
	differs := map[string]string{}
	if version != "" && len(held) > 0 {
		if differs, err = differences(ctx, s, a, held); err != nil {
			return nil, err
		}
	}
	var lift []string
	for _, name := range slices.Sorted(maps.Keys(held)) {
		switch {
		case slices.Contains(shared, name):
			notes = append(notes, name+" stays on hold: another adopted service uses its files")
		case differs[name] != "":
			notes = append(notes, fmt.Sprintf("%s stays on hold: dpkg has version %s, %s. When apt offers the files' version or a later one, run `apt-mark unhold %[1]s` and install that", name, held[name].Version, differs[name]))
		default:
			lift = append(lift, name)
		}
	}
	if err := system.Unhold(ctx, lift); err != nil {
		return nil, fmt.Errorf("lift the hold on %s: %w: if apt is running, wait for it and release the service again", strings.Join(lift, ", "), err)
	}
	if len(lift) > 0 {
		notes = append(notes, "apt upgrades "+strings.Join(lift, ", ")+" again")
	}
	return notes, nil
}

// differences describes each package whose released files differ from dpkg's version. It uses the current tree's
// record, or else dpkg's checksums of the files on the host, because the tree has only links to them by now.
func differences(ctx context.Context, s records.Service, a records.Adoption, packages map[string]deb.Package) (map[string]string, error) {
	t, err := s.ReadCurrent()
	if err != nil {
		return nil, err
	}
	files, names, err := s.Owners(a)
	if err != nil {
		return nil, err
	}
	sums, err := deploy.Distro{Root: s.Root}.Sums(ctx, names)
	if err != nil {
		return nil, err
	}
	// Without checksums, compare only the version of the service's main package, because an extension's
	// package has its own version.
	unchanged := t.Baseline || slices.ContainsFunc(slices.Collect(maps.Values(packages)), func(p deb.Package) bool { return manifest.IsVersionOf(p, t.Manifest.Version) })
	differs := map[string]string{}
	for name, p := range packages {
		switch own, known := t.DebNamed(p.Name); {
		case known && deb.Compare(own.Version, p.Version) != 0:
			differs[name] = "but the installed files are version " + own.Version
		case known:
		case len(sums) > 0 && !sums.Cover(s.Root, files[name]), len(sums) == 0 && !unchanged:
			differs[name] = fmt.Sprintf("but the installed files come from %s %s", s.Name, t.Manifest.Version)
		}
	}
	return differs, nil
}
