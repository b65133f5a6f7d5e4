package system

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/service/deb"
	"github.com/theseusd/theseus/model"
)

// Repository returns the directory for the debs of an offline patch.
func (p Patch) Repository() string { return p.file("repository") }

// ResolveOffline is like Manager.Resolve for the debs in Repository. The host's own sources are not used.
func (p Patch) ResolveOffline(ctx context.Context, c Config) (changes []model.PackageChange, leftOut []string, err error) {
	if p.Manager != (apt{}) {
		return nil, nil, errors.New("the host uses dnf, and cannot install debs")
	}
	if err := p.Manager.Check(ctx); err != nil {
		return nil, nil, err
	}
	debs, err := p.index(ctx)
	if err != nil {
		return nil, nil, err
	}
	pending, err := newerBuilds(ctx, c, debs)
	wanted, leftOut := choose(pending, false)
	if err != nil || len(wanted) == 0 {
		return nil, leftOut, err
	}
	if err := p.useRepository(ctx); err != nil {
		return nil, nil, fmt.Errorf("build an index of the debs: %w", err)
	}
	changes, err = p.addDependencies(ctx, wanted, pending, "add the missing debs to the package, or leave that update out of it")
	return changes, leftOut, err
}

// useRepository makes Repository the only source of this patch's apt.
func (p Patch) useRepository(ctx context.Context) error {
	if err := os.WriteFile(p.file("sources.list"), []byte("deb [trusted=yes] file:"+p.Repository()+" ./\n"), 0o644); err != nil {
		return err
	}
	if err := p.configureApt(fmt.Sprintf("Dir::Etc::sourcelist %q;\nDir::Etc::sourceparts \"-\";\nAPT::Default-Release \"\";\n", p.file("sources.list"))); err != nil {
		return err
	}
	_, err := run(ctx, "apt-get", "--config-file", p.file("apt.conf"), "update", "--quiet")
	return err
}

// index writes apt's index of Repository, and returns its debs.
func (p Patch) index(ctx context.Context) (debs []deb.Package, err error) {
	entries, err := os.ReadDir(p.Repository())
	if err != nil {
		return nil, err
	}
	var index strings.Builder
	for _, e := range entries {
		path := filepath.Join(p.Repository(), e.Name())
		control, err := run(ctx, "dpkg-deb", "--field", path)
		if err != nil {
			return nil, err
		}
		one, err := deb.ParseControl([]byte(control))
		if err = cmp.Or(err, one.Check()); err != nil {
			return nil, fmt.Errorf("%s: %w", e.Name(), err)
		}
		sum, size, err := hashFile(path)
		if err != nil {
			return nil, err
		}
		debs = append(debs, one)
		fmt.Fprintf(&index, "%s\nFilename: ./%s\nSize: %d\nSHA256: %x\n\n", strings.TrimSpace(control), e.Name(), size, sum)
	}
	return debs, os.WriteFile(p.Repository()+"/Packages", []byte(index.String()), 0o644)
}

// newerBuilds returns, for each installed package, the newest deb that would upgrade it. It is used instead
// of `apt-get upgrade`, which would silently skip an update that lacks a dependency.
func newerBuilds(ctx context.Context, c Config, debs []deb.Package) ([]model.PackageChange, error) {
	native, err := run(ctx, "dpkg", "--print-architecture")
	if err != nil {
		return nil, err
	}
	native = strings.TrimSpace(native)
	installed, err := apt{}.versions(ctx)
	if err != nil {
		return nil, err
	}
	newest := map[string]model.PackageChange{}
	for _, one := range debs {
		change := model.PackageChange{Name: one.Name, From: cmp.Or(installed[one.Name+":"+native], installed[one.Name+":all"]), To: one.Version}
		if one.Arch != native && one.Arch != "all" {
			change.Name += ":" + one.Arch
			change.From = installed[change.Name]
		}
		if change.From != "" && deb.Compare(change.To, cmp.Or(newest[change.Name].To, change.From)) > 0 {
			newest[change.Name] = change
		}
	}
	changes := slices.SortedFunc(maps.Values(newest), byName)
	return changes, markLeftOut(ctx, changes, c)
}

func hashFile(path string) (sum []byte, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	hash := sha256.New()
	size, err = io.Copy(hash, f)
	return hash.Sum(nil), size, err
}
