package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

func (a apt) Resolve(ctx context.Context, p Patch, c Config, securityOnly bool) ([]model.PackageChange, []string, error) {
	if err := a.Check(ctx); err != nil {
		return nil, nil, err
	}
	if err := updateLists(ctx); err != nil {
		err = refreshError(err, "/etc/apt")
		if a.CheckLocks() == nil { // another apt's lock says nothing about the sources
			noteRefresh(ctx, err) // the refresh's own error matters more
		}
		return nil, nil, err
	}
	o, err := a.offers(ctx)
	if err != nil {
		return nil, nil, err
	}
	noteRefresh(ctx, nil) // without the note, the lists only seem older
	if securityOnly && o.unknown != "" {
		return nil, nil, o.unknownError()
	}
	if err := p.copyLists(); err != nil {
		return nil, nil, fmt.Errorf("copy apt's lists: %w", err)
	}
	t, err := planUpgrade(ctx, c, p.aptOptions())
	if err == nil && securityOnly {
		t, err = p.securityPart(ctx, o, t)
	}
	if err != nil {
		return nil, nil, err
	}
	t, err = p.confirm(ctx, c, t)
	return o.label(t.changes), o.leftOutNames(t, securityOnly), err
}

// securityPart returns the security updates of a whole upgrade, with the other changes that they need.
func (p Patch) securityPart(ctx context.Context, o offers, whole transaction) (t transaction, err error) {
	if err := p.pin(whole.changes); err != nil {
		return t, err
	}
	command := []string{"install", "--only-upgrade"}
	more := namesOf(slices.DeleteFunc(o.label(whole.changes), func(one model.PackageChange) bool { return !one.Security || isNew(one) }))
	for len(more) > 0 {
		command = append(command, more...)
		if t, err = simulate(ctx, p.pinnedOptions(), command...); err != nil {
			return t, fmt.Errorf("resolve the security updates: %w; patch without --security", err)
		}
		// apt may remove a package that the whole upgrade updates.
		more = slices.DeleteFunc(slices.Clone(t.removed), func(name string) bool {
			return whole.version(name) == "" || slices.Contains(command, name)
		})
	}
	return t, nil
}

// confirm returns what the installation of t will do. It fails if that would remove a package, or not fit on the disk.
func (p Patch) confirm(ctx context.Context, c Config, t transaction) (transaction, error) {
	if len(t.changes) == 0 {
		return transaction{}, nil
	}
	if err := p.pin(t.changes); err != nil {
		return t, err
	}
	updates := slices.DeleteFunc(slices.Clone(t.changes), isNew)
	safe, err := p.rehearse(ctx, updates)
	if err != nil {
		return t, fmt.Errorf("resolve the updates: %w; see `apt-get --simulate dist-upgrade`", err)
	}
	if causes := safe.lacks(updates); len(causes) > 0 && len(t.removed) > 0 {
		return t, removalError(t.removed, causes)
	}
	if len(safe.changes) == 0 {
		return safe, nil
	}
	return safe, p.checkSpace(ctx, c, safe.changes)
}

// rehearse simulates the installation. Unlike dist-upgrade, upgradeCommand keeps an update back if a newly recommended package
// is unavailable, as with a kernel in an offline patch. rehearse then turns recommendations off for the patch.
func (p Patch) rehearse(ctx context.Context, updates []model.PackageChange) (transaction, error) {
	with, err := simulate(ctx, p.pinnedOptions(), upgradeCommand...)
	if err != nil || len(with.lacks(updates)) == 0 {
		return with, err
	}
	without, err := simulate(ctx, append(p.pinnedOptions(), "--no-install-recommends", "--no-install-suggests"), upgradeCommand...)
	if err != nil || len(without.lacks(updates)) >= len(with.lacks(updates)) {
		return with, err
	}
	settings, err := os.ReadFile(p.file("apt.conf"))
	if err != nil {
		return with, err
	}
	settings = append(settings, `APT { Install-Recommends "false"; Install-Suggests "false"; };`+"\n"...)
	return without, durable.WriteBytes(p.file("apt.conf"), 0o644, settings)
}

// removalError refuses the updates in causes, which would remove packages.
func removalError(removed, causes []string) error {
	return fmt.Errorf("the update of %s would remove %s: if that is right, as for a renamed package, run `apt-get install %s` "+
		"in a maintenance; otherwise list the update under \"exclude\" in %s",
		natural.List(causes, 5), natural.List(removed, 5), strings.Join(causes, " "), ConfigFile)
}

// upgradeCommand installs what pin allows, and never removes a package. It names none, so that apt marks
// packages as manual or automatic just as in an upgrade by hand.
var upgradeCommand = []string{"upgrade", "--with-new-pkgs"}

// pin writes the preferences for pinnedOptions, under which apt can install only the versions in changes.
func (p Patch) pin(changes []model.PackageChange) error {
	const entry = "Package: %s\nPin: %s\nPin-Priority: %d\n\n"
	text := fmt.Appendf(nil, entry+entry, "*", "release a=now", 100, "*", "release *", -1)
	for _, one := range changes {
		text = fmt.Appendf(text, entry, one.Name, "version "+one.To, 990)
	}
	return durable.WriteBytes(p.file("preferences"), 0o644, text)
}

// aptOptions makes apt use the patch's lists with the host's pins.
func (p Patch) aptOptions() []string { return []string{"--config-file", p.file("apt.conf")} }

func (p Patch) pinnedOptions() []string {
	return append(p.aptOptions(), "-o", "Dir::Etc::preferences="+p.file("preferences"), "-o", "Dir::Etc::preferencesparts=/dev/null",
		"-o", "APT::Default-Release=", "-o", "APT::Get::Always-Include-Phased-Updates=true")
}

func (p Patch) installArgs() []string {
	return slices.Concat(p.pinnedOptions(), []string{"--quiet", "--yes", "--no-remove"}, upgradeCommand)
}

func (apt) Download(ctx context.Context, p Patch, changes []model.PackageChange) error {
	if err := p.pin(changes); err != nil {
		return err
	}
	if _, err := run(ctx, "apt-get", append(p.installArgs(), "--download-only")...); err != nil {
		return withRemedy(err, "")
	}
	if err := p.copyLocalDebs(ctx); err != nil {
		return err
	}
	return p.checkFileSystems(ctx, changes)
}

// keptBack relies on the pins of Download. They are too low for a downgrade.
func (apt) keptBack(ctx context.Context, p Patch, _ versions, changes []model.PackageChange) ([]string, error) {
	t, err := simulate(ctx, p.pinnedOptions(), upgradeCommand...)
	return t.lacks(changes), err
}

func (apt) barred(ctx context.Context, p Patch, _ versions, changes []model.PackageChange) (names []string, err error) {
	held, err := heldPackages(ctx)
	if err != nil {
		return nil, err
	}
	policies, err := readPolicies(ctx, p.aptOptions(), namesOf(changes))
	for _, one := range changes {
		policy := policies[one.Name]
		if byHand := isNew(one) && policy.installed != ""; !byHand && (held[bareName(one.Name)] || policy.candidate != one.To) {
			names = append(names, one.Name)
		}
	}
	return names, err
}

// script returns the shell lines that repair dpkg's state and install changes. They ignore a failed repair:
// after an interruption, dpkg may be unable to configure a package until apt has unpacked the rest.
func (apt) script(p Patch, c Config, changes []model.PackageChange) (string, error) {
	return p.pruneScript(c) + `if [ -e attempt.2 ]; then
	dpkg --force-confdef --force-confold --configure -a; repair=--fix-broken
else
	prune
fi
apt-get ` + quoted(p.installArgs()) + ` $repair || finish apt-get
prune`, p.pin(changes)
}

func (p Patch) copyLists() error {
	if err := p.configureApt(""); err != nil {
		return err
	}
	entries, err := os.ReadDir(aptLists)
	if err != nil {
		return err
	}
	for _, e := range entries {
		from, to := filepath.Join(aptLists, e.Name()), p.file("lists/"+e.Name())
		// A hard link is as good as a copy, because apt replaces a package list by renaming a new file over
		// it. The list of a local repository is a symbolic link, so it has to be copied.
		if e.IsDir() || e.Name() == "lock" || e.Type().IsRegular() && os.Link(from, to) == nil {
			continue
		}
		content, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(to, content, 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// configureApt writes an apt configuration that uses the patch's own directories. more holds additional lines
// for it.
func (p Patch) configureApt(more string) error {
	if err := errors.Join(os.MkdirAll(p.file("lists/partial"), 0o755), os.MkdirAll(p.file("debs/partial"), 0o755)); err != nil {
		return err
	}
	return durable.WriteBytes(p.file("apt.conf"), 0o644, fmt.Appendf(nil, `Dir::State::lists "%[1]s/lists";
Dir::Cache::archives "%[1]s/debs";
Dir::Cache::pkgcache "%[1]s/pkgcache.bin";
Dir::Cache::srcpkgcache "%[1]s/srcpkgcache.bin";
APT::Get::AutomaticRemove "false";
DPkg::Lock::Timeout "-1";
DPkg::Use-Pty "false";
DPkg::Options { "--force-confdef"; "--force-confold"; };
%s`, p.Dir, more))
}
