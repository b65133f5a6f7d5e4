package system

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

func (d dnf) Resolve(ctx context.Context, p Patch, c Config, securityOnly bool) ([]model.PackageChange, []string, error) {
	if err := d.Check(ctx); err != nil {
		return nil, nil, err
	}
	if err := d.refresh(ctx); err != nil {
		noteRefresh(ctx, err) // the refresh's own error matters more
		return nil, nil, err
	}
	noteRefresh(ctx, nil) // without the note, the lists only seem older
	o, err := d.offers(ctx)
	if err != nil {
		return nil, nil, err
	}
	var options []string
	if securityOnly {
		if o.unknown != "" {
			return nil, nil, o.unknownError()
		}
		options = []string{"--security"}
	}
	t, err := d.plan(ctx, c, o.installed, options...)
	if err == nil && len(t.changes) > 0 {
		err = d.freeze(ctx, p, t, o.installed)
	}
	return o.label(t.changes), o.leftOutNames(t, securityOnly), err
}

// freeze copies dnf's cache, and checks that the installation will carry out t.
func (d dnf) freeze(ctx context.Context, p Patch, t transaction, installed versions) error {
	const remedy = "run `dnf upgrade` in a maintenance, or list the update that causes it under \"exclude\" in " + ConfigFile
	if len(t.removed) > 0 {
		return fmt.Errorf("an update would remove or downgrade %s: %s", natural.List(t.removed, 5), remedy)
	}
	if _, err := run(ctx, "cp", "--archive", "--reflink=auto", dnfCache+"/.", p.file("lists")); err != nil {
		return fmt.Errorf("copy dnf's lists: %w", err)
	}
	again, err := resolveRPMs(ctx, installed, d.upgradeArgs(p, t.changes))
	if err != nil {
		return err
	}
	if differ := slices.Concat(again.lacks(t.changes), t.lacks(again.changes), again.removed); len(differ) > 0 {
		return fmt.Errorf("dnf does not keep to its own plan for %s: %s", natural.List(differ, 5), remedy)
	}
	if !HasKernel(t.changes) {
		return nil
	}
	// rpm's test does not cover the initramfs, which a scriptlet builds.
	needed := largestFile("/boot/vmlinuz-[1-9]*") + largestFile("/boot/initramfs-[1-9]*")
	return checkFree("/boot", needed, "remove old kernels with `dnf remove --oldinstallonly`")
}

// upgradeArgs returns dnf's arguments for an upgrade that sees only the versions in changes, and cannot import a key.
func (dnf) upgradeArgs(p Patch, changes []model.PackageChange) []string {
	builds := []string{"none-0-0"} // an empty list would include everything
	for _, one := range changes {
		if name, arch, _ := strings.Cut(one.Name, ":"); one.To != replaced {
			builds = append(builds, strings.TrimSuffix(name+"-"+one.To+"."+arch, "."))
		}
	}
	return []string{"--setopt=cachedir=" + p.file("lists"), "--setopt=*.metadata_expire=-1", "--setopt=check_config_file_age=0",
		"--setopt=keepcache=1", "--setopt=*.gpgkey=", "--setopt=includepkgs=", "--setopt=*.includepkgs=",
		"--setopt=*.includepkgs=" + strings.Join(builds, ","), "--color=never", "--nobest", "upgrade"}
}

// Download also has rpm test the transaction, which detects file conflicts and a lack of disk space.
func (d dnf) Download(ctx context.Context, p Patch, changes []model.PackageChange) error {
	_, err := run(ctx, "dnf", append(d.upgradeArgs(p, changes), "--assumeyes", "--quiet", "--setopt=tsflags=test")...)
	return withRemedy(err, "")
}

func (d dnf) keptBack(ctx context.Context, p Patch, installed versions, changes []model.PackageChange) ([]string, error) {
	t, err := resolveRPMs(ctx, installed, append(d.upgradeArgs(p, changes), "--cacheonly"))
	return t.lacks(changes), err
}

func (d dnf) barred(ctx context.Context, p Patch, installed versions, changes []model.PackageChange) ([]string, error) {
	t, err := resolveRPMs(ctx, installed, append(d.upgradeArgs(p, changes), "--cacheonly"))
	return t.lacks(slices.DeleteFunc(slices.Clone(changes), isNew)), err
}

// script returns the shell lines that install changes. On a retry, they fail if the interrupted transaction
// left two versions of a package, which an operator has to repair.
func (d dnf) script(p Patch, _ Config, changes []model.PackageChange) (string, error) {
	return `[ ! -e attempt.2 ] || dnf --disablerepo='*' check --duplicates ||
	finish "the check after an interruption, which needs 'dnf remove --duplicates',"
dnf --assumeyes --cacheonly ` + quoted(d.upgradeArgs(p, changes)) + ` || finish dnf`, nil
}

// failedScriptlet matches a failure to set a package up, after which dnf still exits with 0.
var failedScriptlet = regexp.MustCompile(`Error in (?:POSTIN|POSTTRANS) scriptlet in rpm package (\S+)`)
