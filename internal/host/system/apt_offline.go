package system

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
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
	if err := p.index(ctx); err != nil {
		return nil, nil, err
	}
	if err := p.useRepository(ctx, ""); err != nil {
		return nil, nil, fmt.Errorf("build an index of the debs: %w", err)
	}
	o, err := readOffers(ctx, p.aptOptions(), func(string) bool { return true }) // any newer deb may hold a security fix
	if err != nil {
		return nil, nil, err
	}
	t, err := planUpgrade(ctx, c, p.aptOptions())
	if err != nil {
		return nil, nil, err
	}
	if err := p.checkComplete(ctx, c, o, t); err != nil {
		return nil, nil, err
	}
	if t, err = p.confirm(ctx, c, t); err != nil && len(t.removed) > 0 {
		return nil, nil, fmt.Errorf("%w; offline, apt-get needs the paths of the debs; if a newer deb of %s exists, add it to the package",
			err, t.removed[0])
	}
	for i := range t.changes {
		t.changes[i].SecurityUnknown = true
	}
	return t.changes, o.leftOutNames(t, false), err
}

// checkComplete returns an error if apt keeps an update back that it could not install even without holds and pins.
func (p Patch) checkComplete(ctx context.Context, c Config, o offers, t transaction) error {
	updates, err := aptUpdates(ctx, c, o, t)
	kept := slices.DeleteFunc(updates.Packages, func(one model.PackageChange) bool { return one.LeftOut != keptBack })
	if err != nil || len(kept) == 0 {
		return err
	}
	options := append(p.aptOptions(), "--ignore-hold", "-o", "Dir::Etc::preferences=/dev/null", "-o", "Dir::Etc::preferencesparts=/dev/null")
	if _, err := simulate(ctx, options, append([]string{"install"}, namesOf(kept)...)...); err != nil {
		return fmt.Errorf("resolve the updates: %w; add the missing debs to the package, or leave that update out of it", err)
	}
	return nil
}

// useRepository makes Repository the only source of this patch's apt. more holds further lines of its configuration.
func (p Patch) useRepository(ctx context.Context, more string) error {
	if err := os.WriteFile(p.file("sources.list"), []byte("deb [trusted=yes] file:"+p.Repository()+" ./\n"), 0o644); err != nil {
		return err
	}
	more += fmt.Sprintf("Dir::Etc::sourcelist %q;\nDir::Etc::sourceparts \"-\";\nAPT::Default-Release \"\";\n", p.file("sources.list"))
	if err := p.configureApt(more); err != nil {
		return err
	}
	_, err := run(ctx, "apt-get", "--config-file", p.file("apt.conf"), "update", "--quiet")
	return err
}

// index writes apt's index of the debs in Repository that fit the host.
func (p Patch) index(ctx context.Context) error {
	paths, _ := filepath.Glob(p.Repository() + "/*")
	installed, err := p.Manager.versions(ctx)
	if err != nil {
		return err
	}
	host := platform{installed, osRelease("ID"), osRelease("VERSION_ID")}
	var debs []deb.Package
	var index strings.Builder
	for _, path := range paths {
		control, err := run(ctx, "dpkg-deb", "--field", path)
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
		sum, size, err := hashFile(path)
		if err != nil {
			return err
		}
		debs = append(debs, one)
		if host.builtFor(one) == "" {
			index.WriteString(indexEntry(control, path, size, sum))
		}
	}
	if err := host.check(debs); err != nil {
		return err
	}
	return os.WriteFile(p.Repository()+"/Packages", []byte(index.String()), 0o644)
}

func indexEntry(control, path string, size int64, sum []byte) string {
	return fmt.Sprintf("%s\nFilename: ./%s\nSize: %d\nSHA256: %x\n\n", strings.TrimSpace(control), filepath.Base(path), size, sum)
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
