package apt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// Resolve implements pkgmgr.Manager.
func (a Manager) Resolve(ctx context.Context, p pkgmgr.Patch, c system.Config,
	s pkgmgr.Selection) ([]model.PackageChange, []string, error) {
	if err := a.Check(ctx); err != nil {
		return nil, nil, err
	}
	if err := UpdateLists(ctx); err != nil {
		err = pkgmgr.RefreshError(err, "/etc/apt")
		if a.CheckLocks() == nil { // another apt's lock says nothing about the sources
			pkgmgr.NoteRefresh(ctx, err) // the refresh's own error matters more
		}
		return nil, nil, err
	}
	o, err := a.offers(ctx)
	if err != nil {
		return nil, nil, err
	}
	pkgmgr.NoteRefresh(ctx, nil) // without the note, the lists only seem older
	if s.Security && o.Unknown != "" {
		return nil, nil, o.UnknownError()
	}
	if err := copyLists(p); err != nil {
		return nil, nil, fmt.Errorf("copy apt's lists: %w", err)
	}
	if err := copySources(ctx, p); err != nil {
		return nil, nil, fmt.Errorf("copy apt's sources: %w", err)
	}
	t, err := PlanPatch(ctx, p, c)
	if err == nil && (s.Security || len(s.Packages) > 0) {
		t, err = selectedPart(ctx, p, s, o, t)
	}
	if err != nil {
		return nil, nil, err
	}
	t, err = Confirm(ctx, p, c, t)
	leftOut := s.Among(ctx, a, o.LeftOutNames(t, s.Security))
	if len(s.Packages) == 0 { // a phased update is missed only by an operator who has named it
		leftOut = slices.DeleteFunc(leftOut, o.AwaitsPhasing)
	}
	return o.Label(t.Changes), leftOut, err
}

// selectedPart returns the selected updates of a whole upgrade, with the other changes that they need.
func selectedPart(ctx context.Context, p pkgmgr.Patch, s pkgmgr.Selection, o pkgmgr.Offers,
	whole pkgmgr.Transaction) (t pkgmgr.Transaction, err error) {
	if err := pin(p, whole.Changes); err != nil {
		return t, err
	}
	command := []string{"install", "--only-upgrade"}
	kind, flag := "security", "--security"
	if len(s.Packages) > 0 {
		kind, flag = "named", "--only"
		command = append(command, "--no-install-recommends", "--no-install-suggests", "-o", "APT::Get::Upgrade-By-Source-Package=false")
	}
	more := s.Updates(ctx, p.Manager, o, whole)
	for len(more) > 0 {
		command = append(command, more...)
		if t, err = Simulate(ctx, pinnedOptions(p), command...); err != nil {
			return t, fmt.Errorf("resolve the %s updates: %w; patch without %s", kind, err, flag)
		}
		// apt may remove a package that the whole upgrade updates.
		more = lists.Without(t.Removed, func(name string) bool {
			return whole.Version(name) == "" || slices.Contains(command, name)
		})
	}
	return t, nil
}

// Confirm returns what the installation of t will do. It fails if that would remove a package, or not fit on the disk.
func Confirm(ctx context.Context, p pkgmgr.Patch, c system.Config, t pkgmgr.Transaction) (pkgmgr.Transaction, error) {
	if len(t.Changes) == 0 {
		return pkgmgr.Transaction{}, nil
	}
	if err := pin(p, t.Changes); err != nil {
		return t, err
	}
	updates := lists.Without(t.Changes, system.IsNew)
	safe, err := rehearse(ctx, p, updates)
	if err != nil {
		return t, fmt.Errorf("resolve the updates: %w; see `apt-get --simulate dist-upgrade`", err)
	}
	if causes := safe.Lacks(updates); len(causes) > 0 && len(t.Removed) > 0 {
		return t, removalError(t.Removed, causes)
	}
	if len(safe.Changes) == 0 {
		return safe, nil
	}
	return safe, CheckSpace(ctx, p, c, safe.Changes)
}

// rehearse simulates the installation. Unlike dist-upgrade, upgradeCommand keeps an update back if a newly recommended package
// is unavailable, as with a kernel in an offline patch. rehearse then turns recommendations off for the patch.
func rehearse(ctx context.Context, p pkgmgr.Patch, updates []model.PackageChange) (pkgmgr.Transaction, error) {
	with, err := Simulate(ctx, pinnedOptions(p), upgradeCommand...)
	if err != nil || len(with.Lacks(updates)) == 0 {
		return with, err
	}
	without, err := Simulate(ctx, append(pinnedOptions(p), "--no-install-recommends", "--no-install-suggests"), upgradeCommand...)
	if err != nil || len(without.Lacks(updates)) >= len(with.Lacks(updates)) {
		return with, err
	}
	settings, err := os.ReadFile(p.File("apt.conf"))
	if err != nil {
		return with, err
	}
	settings = append(settings, `APT { Install-Recommends "false"; Install-Suggests "false"; };`+"\n"...)
	return without, durable.WriteBytes(p.File("apt.conf"), 0o644, settings)
}

// removalError refuses the updates in causes, which would remove packages.
func removalError(removed, causes []string) error {
	return fmt.Errorf("the update of %s would remove %s: if that is right, as for a renamed package, run `apt-get install %s` "+
		"in a maintenance; otherwise list the update under \"exclude\" in %s",
		natural.List(causes, 5), natural.List(removed, 5), strings.Join(causes, " "), system.ConfigFile)
}

// upgradeCommand installs what pin allows, and never removes a package. It names none, so that apt marks
// packages as manual or automatic just as in an upgrade by hand.
var upgradeCommand = []string{"upgrade", "--with-new-pkgs"}

// pin writes the preferences for pinnedOptions, under which apt can install only the versions in changes.
func pin(p pkgmgr.Patch, changes []model.PackageChange) error {
	const entry = "Package: %s\nPin: %s\nPin-Priority: %d\n\n"
	text := fmt.Appendf(nil, entry+entry, "*", "release a=now", 100, "*", "release *", -1)
	for _, one := range changes {
		text = fmt.Appendf(text, entry, one.Name, "version "+one.To, 990)
	}
	return durable.WriteBytes(p.File("preferences"), 0o644, text)
}

// Options makes apt use the patch's lists with the host's pins.
func Options(p pkgmgr.Patch) []string { return []string{"--config-file", p.File("apt.conf")} }

func pinnedOptions(p pkgmgr.Patch) []string {
	return append(Options(p), "-o", "Dir::Etc::preferences="+p.File("preferences"), "-o", "Dir::Etc::preferencesparts=/dev/null",
		"-o", "APT::Default-Release=", "-o", "APT::Get::Always-Include-Phased-Updates=true")
}

func installArgs(p pkgmgr.Patch) []string {
	return slices.Concat(pinnedOptions(p), []string{"--quiet", "--yes", "--no-remove"}, upgradeCommand)
}

// Download implements pkgmgr.Manager.
func (Manager) Download(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) error {
	if err := pin(p, changes); err != nil {
		return err
	}
	if _, err := pkgmgr.Run(ctx, "apt-get", append(installArgs(p), "--download-only")...); err != nil {
		return pkgmgr.WithRemedy(err, "")
	}
	if err := CopyLocalDebs(ctx, p); err != nil {
		return err
	}
	return checkFileSystems(ctx, p, changes)
}

// Script returns the shell lines that repair dpkg's state and install changes. They ignore a failed repair:
// after an interruption, dpkg may be unable to configure a package until apt has unpacked the rest.
func (Manager) Script(p pkgmgr.Patch, c system.Config, changes []model.PackageChange) (string, error) {
	return pruneScript(p, c) + `if [ -e attempt.2 ]; then
	dpkg --force-confdef --force-confold --configure -a; repair=--fix-broken
else
	prune
fi
apt-get ` + shellword.Join(installArgs(p)...) + ` $repair || finish apt-get
prune`, pin(p, changes)
}

func copyLists(p pkgmgr.Patch) error {
	if err := Configure(p, ""); err != nil {
		return err
	}
	entries, err := os.ReadDir(listsDir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		from, to := filepath.Join(listsDir, e.Name()), p.File("lists/"+e.Name())
		// A hard link is as good as a copy, because apt replaces a package list by renaming a new file over
		// it. The list of a local repository is a symbolic link, so it has to be copied.
		if e.IsDir() || e.Name() == "lock" {
			continue
		}
		if e.Type().IsRegular() && os.Link(from, to) == nil {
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

// Configure writes an apt configuration that uses the patch's own directories. more holds additional lines
// for it.
func Configure(p pkgmgr.Patch, more string) error {
	if err := errors.Join(os.MkdirAll(p.File("lists/partial"), 0o755), os.MkdirAll(p.File("debs/partial"), 0o755)); err != nil {
		return err
	}
	return durable.WriteBytes(p.File("apt.conf"), 0o644, fmt.Appendf(nil, `Dir::State::lists "%[1]s/lists";
Dir::Cache::archives "%[1]s/debs";
Dir::Cache::pkgcache "%[1]s/pkgcache.bin";
Dir::Cache::srcpkgcache "%[1]s/srcpkgcache.bin";
APT::Get::AutomaticRemove "false";
DPkg::Lock::Timeout "-1";
DPkg::Use-Pty "false";
DPkg::Options { "--force-confdef"; "--force-confold"; };
%s`, p.Dir, more))
}
