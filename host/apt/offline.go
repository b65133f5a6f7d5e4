package apt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model"
)

// The code in offline*.go gathers debs for hosts without a repository, and resolves a patch from them on such a host.

// ResolveOffline is like Manager.Resolve for the debs in Repository. The host's own sources are not used.
func ResolveOffline(ctx context.Context, p pkgmgr.Patch, c system.Config) (changes []model.PackageChange, leftOut []string, err error) {
	if p.Manager != (Manager{}) {
		return nil, nil, errors.New("the host uses dnf, and cannot install debs")
	}
	if err := p.Manager.Check(ctx); err != nil {
		return nil, nil, err
	}
	if err := writeIndex(ctx, p); err != nil {
		return nil, nil, err
	}
	if err := UseRepository(ctx, p, ""); err != nil {
		return nil, nil, fmt.Errorf("build an index of the debs: %w", err)
	}
	o, err := ReadOffers(ctx, Options(p), func(string) bool { return true }) // any newer deb may hold a security fix
	if err != nil {
		return nil, nil, err
	}
	t, err := PlanPatch(ctx, p, c)
	if err != nil {
		return nil, nil, err
	}
	if err := checkComplete(ctx, p, c, o, t); err != nil {
		return nil, nil, err
	}
	if t, err = Confirm(ctx, p, c, t); err != nil && len(t.Removed) > 0 {
		return nil, nil, fmt.Errorf("%w; offline, apt-get needs the paths of the debs; if a newer deb of %s exists, add it to the package",
			err, t.Removed[0])
	}
	for i := range t.Changes {
		t.Changes[i].SecurityUnknown = true
	}
	return t.Changes, o.LeftOutNames(t, false), err
}

// checkComplete returns an error if apt keeps an update back that it could not install even without holds and pins.
func checkComplete(ctx context.Context, p pkgmgr.Patch, c system.Config, o pkgmgr.Offers, t pkgmgr.Transaction) error {
	updates, err := Updates(ctx, c, o, t)
	kept := slices.DeleteFunc(updates.Packages, func(one model.PackageChange) bool { return one.LeftOut != KeptBack })
	if err != nil || len(kept) == 0 {
		return err
	}
	options := append(Options(p), "--ignore-hold", "-o", "Dir::Etc::preferences=/dev/null", "-o", "Dir::Etc::preferencesparts=/dev/null")
	if _, err := Simulate(ctx, options, append([]string{"install"}, system.NamesOf(kept)...)...); err != nil {
		return fmt.Errorf("resolve the updates: %w; add the missing debs to the package, or leave that update out of it", err)
	}
	return nil
}

// writeIndex writes apt's index of the debs in Repository that fit the host.
func writeIndex(ctx context.Context, p pkgmgr.Patch) error {
	paths, _ := filepath.Glob(p.Repository() + "/*")
	installed, err := p.Manager.Versions(ctx)
	if err != nil {
		return err
	}
	host := platform{installed, pkgmgr.OSRelease("ID"), pkgmgr.OSRelease("VERSION_ID")}
	var debs []deb.Package
	var index strings.Builder
	for _, path := range paths {
		control, err := pkgmgr.Run(ctx, "dpkg-deb", "--field", path)
		if err != nil {
			return err
		}
		one, err := deb.ParseControl([]byte(control))
		if err == nil {
			err = one.Check()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(path), err)
		}
		sum, size, err := disk.HashFile(path)
		if err != nil {
			return err
		}
		debs = append(debs, one)
		if host.builtFor(one) == "" {
			index.WriteString(IndexEntry(control, path, size, sum))
		}
	}
	if err := host.check(debs); err != nil {
		return err
	}
	return os.WriteFile(p.Repository()+"/Packages", []byte(index.String()), 0o644)
}
