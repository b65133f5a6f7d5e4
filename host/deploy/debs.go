package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model/manifest"
)

// This file applies Debian's version and dependency rules to the Debian packages that a tree comes from. The
// rules need only read access, so theseusd can apply them itself even if the root helper is old.

// checkOffer applies Debian's rules to an offered package. The check can only lead to a refusal, so it is
// safe to run before the manifest is verified.
func checkOffer(ctx context.Context, l records.Local, m manifest.Manifest, adopted []string) error {
	for _, block := range m.Services {
		if !slices.Contains(adopted, block.Name) {
			continue
		}
		if err := checkDebs(ctx, l.Service(block.Name), block.Debs); err != nil {
			return err
		}
	}
	return nil
}

// CheckTree applies Debian's rules to an installed tree other than the current one. The host's packages may
// have changed since the tree was installed. A tree that the service has left may have older versions.
func CheckTree(ctx context.Context, s records.Service, image string) error {
	v, err := s.View()
	if err != nil || v.Current.Image == image {
		return err
	}
	t, err := s.Tree(image)
	if err != nil {
		return err
	}
	if v.HasLeft(image) {
		return CheckRelations(ctx, s, t.Debs)
	}
	return checkDebs(ctx, s, t.Debs)
}

// checkDebs refuses packages that are older than those in use, or whose relationships the host does
// not meet. Without dpkg there is nothing to check the relationships against.
func checkDebs(ctx context.Context, s records.Service, next manifest.Debs) error {
	if len(next.Own) == 0 {
		return nil
	}
	v, err := s.View()
	if err != nil {
		return err
	}
	system := Distro{Root: s.Root}
	if !system.Dpkg() {
		return refuseOlder(next.Own, v.Current.Debs.Own)
	}
	installed, err := system.Installed(ctx)
	if err != nil {
		return fmt.Errorf("list the host's Debian packages: %w", err)
	}
	_, names, err := s.Owners(v.Adoption)
	if err != nil {
		return err
	}
	// Use dpkg's version for a package that the current tree has no record of.
	adopted := lists.Without(installed, func(p deb.Package) bool {
		return !slices.Contains(names, p.Name) && !slices.Contains(names, p.Name+":"+p.Arch)
	})
	if err := refuseOlder(next.Own, deb.Replace(adopted, v.Current.Debs.Own)); err != nil {
		return err
	}
	return checkRelations(s, next, installed)
}

// CheckRelations refuses packages whose relationships the host does not meet. It does not compare versions with those in use.
func CheckRelations(ctx context.Context, s records.Service, next manifest.Debs) error {
	system := Distro{Root: s.Root}
	if len(next.Own) == 0 || !system.Dpkg() {
		return nil
	}
	installed, err := system.Installed(ctx)
	if err != nil {
		return fmt.Errorf("list the host's Debian packages: %w", err)
	}
	return checkRelations(s, next, installed)
}

// checkRelations compares packages with those that dpkg has installed, and with those of the host's services.
func checkRelations(s records.Service, next manifest.Debs, installed []deb.Package) error {
	all, err := records.ServicesBelow(s.Root)
	if err != nil {
		return err
	}
	for _, other := range all {
		if t, err := other.ReadCurrent(); err == nil && !t.Baseline { // a damaged service is reported as a separate issue
			installed = deb.Replace(installed, t.Debs.Own)
		}
	}
	if found := deb.Objections(next.Own, next.Along, installed); len(found) > 0 {
		found = natural.First(found, 2) // only 500 bytes of an error are recorded
		return host.Refused("%s", strings.Join(found, "; "))
	}
	return nil
}

// refuseOlder refuses a package whose version is lower than the installed one.
func refuseOlder(next, inUse []deb.Package) error {
	for _, p := range next {
		for _, old := range inUse {
			if old.Name == p.Name && deb.Compare(p.Version, old.Version) < 0 {
				return host.Refused("%v", deb.Older(p.String(), old.Version))
			}
		}
	}
	return nil
}
