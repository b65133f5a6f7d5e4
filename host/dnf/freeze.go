package dnf

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// Resolve implements pkgmgr.Manager.
func (d Manager) Resolve(ctx context.Context, p pkgmgr.Patch, c system.Config,
	s pkgmgr.Selection) ([]model.PackageChange, []string, error) {
	if err := d.Check(ctx); err != nil {
		return nil, nil, err
	}
	if err := d.Refresh(ctx); err != nil {
		pkgmgr.NoteRefresh(ctx, err) // the refresh's own error matters more
		return nil, nil, err
	}
	pkgmgr.NoteRefresh(ctx, nil) // without the note, the lists only seem older
	o, err := d.offers(ctx)
	if err != nil {
		return nil, nil, err
	}
	var options []string
	if s.Security {
		if o.Unknown != "" {
			return nil, nil, o.UnknownError()
		}
		options = []string{"--security"}
	}
	t, err := d.plan(ctx, c, o.Installed, options...)
	if err == nil {
		err = p.NotePlan(t)
	}
	if err == nil && len(s.Packages) > 0 {
		t, err = d.namedPart(ctx, c, o, t, s.Updates(ctx, d, o, t))
	}
	if err == nil && len(t.Changes) > 0 {
		err = d.freeze(ctx, p, t, o.Installed)
	}
	return o.Label(t.Changes), s.Among(ctx, d, o.LeftOutNames(t, s.Security)), err
}

// namedPart returns some updates of a whole upgrade, with the other changes that they need.
func (d Manager) namedPart(ctx context.Context, c system.Config, o pkgmgr.Offers, whole pkgmgr.Transaction,
	names []string) (t pkgmgr.Transaction, err error) {
	if len(names) == 0 {
		return t, nil
	}
	args := []string{"--setopt=install_weak_deps=0"}
	for _, name := range names {
		args = append(args, system.BareName(name))
	}
	t, err = d.plan(ctx, c, o.Installed, args...)
	if extra := whole.Lacks(t.Changes); err == nil && len(extra) > 0 {
		err = fmt.Errorf("dnf would install a version of %s that a whole patch would not: patch without --only", natural.List(extra, 5))
	}
	return t, err
}

// freeze copies dnf's cache, and checks that the installation will carry out t.
func (d Manager) freeze(ctx context.Context, p pkgmgr.Patch, t pkgmgr.Transaction, installed pkgmgr.Versions) error {
	const remedy = "run `dnf upgrade` in a maintenance, or list the update that causes it under \"exclude\" in " + system.ConfigFile
	if len(t.Removed) > 0 {
		return fmt.Errorf("an update would remove or downgrade %s: %s", natural.List(t.Removed, 5), remedy)
	}
	if _, err := pkgmgr.Run(ctx, "cp", "--archive", "--reflink=auto", cacheDir+"/.", p.File("lists")); err != nil {
		return fmt.Errorf("copy dnf's lists: %w", err)
	}
	if err := copySources(p); err != nil {
		return fmt.Errorf("copy dnf's repositories: %w", err)
	}
	again, err := resolveRPMs(ctx, installed, d.upgradeArgs(p, t.Changes))
	if err != nil {
		return err
	}
	if differ := slices.Concat(again.Lacks(t.Changes), t.Lacks(again.Changes), again.Removed); len(differ) > 0 {
		return fmt.Errorf("dnf does not keep to its own plan for %s: %s", natural.List(differ, 5), remedy)
	}
	if !system.HasKernel(t.Changes) {
		return nil
	}
	// rpm's test does not cover the initramfs, which a scriptlet builds.
	needed := disk.LargestFile("/boot/vmlinuz-[1-9]*") + disk.LargestFile("/boot/initramfs-[1-9]*")
	return pkgmgr.CheckFree("/boot", needed, "remove old kernels with `dnf remove --oldinstallonly`")
}

// upgradeArgs returns dnf's arguments for an upgrade that sees only the versions in changes, and cannot import a key.
func (Manager) upgradeArgs(p pkgmgr.Patch, changes []model.PackageChange) []string {
	return slices.Concat(frozenOptions(p), onlyVersions(changes), []string{"upgrade"})
}

// onlyVersions returns the options of upgradeArgs that do not depend on the lists.
func onlyVersions(changes []model.PackageChange) []string {
	builds := []string{"none-0-0"} // an empty list would include everything
	for _, one := range changes {
		if one.To != pkgmgr.Replaced {
			builds = append(builds, Spec(one.Name, one.To))
		}
	}
	return []string{"--setopt=keepcache=1", "--setopt=*.gpgkey=", "--setopt=includepkgs=", "--setopt=*.includepkgs=",
		"--setopt=*.includepkgs=" + strings.Join(builds, ","), "--color=never", "--nobest"}
}

// Download also has rpm test the transaction, which detects file conflicts and a lack of disk space.
func (d Manager) Download(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) error {
	_, err := pkgmgr.Run(ctx, "dnf", append(d.upgradeArgs(p, changes), "--assumeyes", "--quiet", "--setopt=tsflags=test")...)
	return pkgmgr.WithRemedy(err, "")
}

// KeptBack implements pkgmgr.Manager. It includes the successor of a package that changes no longer replace.
func (d Manager) KeptBack(ctx context.Context, p pkgmgr.Patch, installed pkgmgr.Versions, changes []model.PackageChange) ([]string, error) {
	open := slices.Clone(changes)
	for {
		t, err := resolveRPMs(ctx, installed, append(d.upgradeArgs(p, open), "--cacheonly"))
		before := len(open)
		for replaced, successor := range t.replacers {
			if !slices.Contains(system.NamesOf(changes), replaced) {
				open = slices.DeleteFunc(open, func(one model.PackageChange) bool { return system.BareName(one.Name)+"-"+one.To == successor })
			}
		}
		if err != nil || len(open) == before {
			return t.Lacks(changes), err
		}
	}
}

// Script returns the shell lines that install changes. On a retry, they fail if the interrupted transaction
// left two versions of a package, which an operator has to repair.
func (d Manager) Script(p pkgmgr.Patch, _ system.Config, changes []model.PackageChange) (string, error) {
	return `[ ! -e attempt.2 ] || dnf --disablerepo='*' check --duplicates ||
	finish "the check after an interruption, which needs 'dnf remove --duplicates',"
` + pkgmgr.OwnCall + ` dnf --assumeyes --cacheonly ` + shellword.Join(d.upgradeArgs(p, changes)...) + ` || finish dnf`, nil
}
