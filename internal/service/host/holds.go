package host

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/service/host/distro"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// holds is what an adoption does about the distribution's packages.
type holds struct {
	service
	owners map[string][]string
	hold   []string
	notes  []string
}

// planHolds finds the packages that own the adopted files, and adds those to a.Holds that release
// has to lift: all but those that the operator holds.
func (s service) planHolds(ctx context.Context, a *adoption) (h holds, err error) {
	system := distro.System{Root: s.root}
	h.service = s
	if h.owners, err = system.Owners(ctx, a.Paths); err != nil {
		return h, fmt.Errorf("find the packages that own the files of %s: %w", s.name, err)
	}
	names := slices.Sorted(maps.Keys(h.owners))
	if len(names) == 0 {
		return h, nil
	}
	if !system.Dpkg() {
		h.notes = []string{"keep the package manager from replacing the links: dnf versionlock add " + strings.Join(names, " ") + " (with zypper: zypper addlock)"}
		return h, nil
	}
	shared := s.othersHolds()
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
	if err := writeJSON(h.file(ownersFile), h.owners); err != nil {
		return err
	}
	if err := (distro.System{Root: h.root}).Hold(ctx, h.hold); err != nil {
		return fmt.Errorf("hold %s: %w: if apt is running, wait for it and %s", strings.Join(h.hold, ", "), err, h.adoptAgain())
	}
	return nil
}

// othersHolds returns the packages that other services have held.
func (s service) othersHolds() (names []string) {
	all, _ := servicesBelow(s.root)
	for _, other := range all {
		if a, err := other.readAdoption(); err == nil && other != s {
			names = append(names, a.Holds...)
		}
	}
	return names
}

// liftHolds lifts the holds of an adoption, unless the restored files are another version than the
// package's or another service needs the hold. version is "" if the files are the package's own.
func (s service) liftHolds(ctx context.Context, a adoption, version string) (notes []string, err error) {
	system, shared := distro.System{Root: s.root}, s.othersHolds()
	var lift []string
	for _, name := range a.Holds {
		p, err := system.Package(ctx, name)
		switch {
		case err != nil:
			return nil, err
		case !p.Held:
		case slices.Contains(shared, name):
			notes = append(notes, name+" stays on hold: another adopted service has files of it")
		case version != "" && !manifest.SameVersion(p.Version, version):
			notes = append(notes, fmt.Sprintf("%s stays on hold: dpkg has version %s, the files are %s, and apt could replace them with older ones. When apt offers %[3]s or later, run `apt-mark unhold %[1]s`", name, p.Version, version))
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
