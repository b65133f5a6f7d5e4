package dnf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/rpm"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

var (
	// cached makes dnf read the system's cache, and fail if a repository is missing there.
	cached = []string{"--cacheonly", "--color=never", "--setopt=cachedir=" + cacheDir, "--setopt=*.skip_if_unavailable=0"}
	// unlocked makes dnf show what its excludes and version locks hide.
	unlocked = []string{"--disableexcludes=all", "--disableplugin=versionlock"}

	// advisoryRow matches type, name, version and architecture in `dnf updateinfo list --all`.
	advisoryRow = lazyregexp.New(`(?m)^[i ] \S+ +(\S+) +(\S+)-([^\s-]+-[^\s-]+)\.(\w+)$`)
	// updateRow matches name, architecture and version in `dnf check-update`. dnf may wrap a row.
	updateRow = lazyregexp.New(`(?m)^(\w[\w+.-]*)\.(\w+)\s+([\w.+~^:]+-[\w.+~^]+)\s`)
	// transactionPart matches a heading of dnf's table, and its rows.
	transactionPart = lazyregexp.New(`(?m)^([A-Z][\w/ ]*):\n((?: .*\n)+)`)
	// transactionRow matches name, architecture and version, and then the lines about replaced packages.
	transactionRow = lazyregexp.New(`(?m)^ (\w[\w+.-]*)\s+(\w+)\s+([\w.+~^:]+-[\w.+~^]+)\s+\S+\s+[\d.]+ .*((?:\n +replacing .*)*)`)
	replacingRow   = lazyregexp.New(`replacing +(\S+)\.(\w+) `)
)

// Pending implements pkgmgr.Manager.
func (d Manager) Pending(ctx context.Context, c system.Config) (pkgmgr.Updates, error) {
	o, err := d.offers(ctx)
	if err != nil {
		return pkgmgr.Updates{}, err
	}
	var t pkgmgr.Transaction
	if os.Geteuid() == 0 {
		t, err = d.plan(ctx, c, o.Installed)
	} else { // dnf resolves a transaction only for root
		t, err = checkUpdate(ctx, o.Installed, "--exclude=theseus")
		t.Changes = slices.DeleteFunc(t.Changes, isForeign)
	}
	updates := o.Updates(t, func(one model.PackageChange) string {
		if isForeign(one) {
			return system.LeftOutForeign
		}
		return cmp.Or(c.WhyLeftOut(one.Name, false), system.LeftOutByDnf)
	})
	updates.Archives = archives()
	return updates, err
}

func (d Manager) offers(ctx context.Context) (o pkgmgr.Offers, err error) {
	o = pkgmgr.Offers{Compare: rpm.Compare, Candidates: pkgmgr.Versions{}, Fixes: map[string][]string{}}
	if o.Installed, err = d.Versions(ctx); err != nil {
		return o, err
	}
	all, err := checkUpdate(ctx, o.Installed, unlocked...)
	if err != nil {
		return o, fmt.Errorf("%w; check its repositories, and run `dnf makecache`", err)
	}
	for _, one := range all.Changes {
		o.Candidates[one.Name] = one.To
	}
	out, err := pkgmgr.Run(ctx, "dnf", slices.Concat(cached, unlocked, []string{"--quiet", "updateinfo", "list", "--all"})...)
	advisories := advisoryRow.FindAllStringSubmatch(out, -1)
	if len(advisories) == 0 {
		o.Unknown = "no repository of dnf has security advisories"
	}
	for _, m := range advisories {
		name, isFix := rpmName(m[2], m[4]), m[1] == "security" || strings.HasSuffix(m[1], "/Sec.")
		if isFix && m[4] != "src" && rpm.Compare(m[3], o.Installed[name]) > 0 {
			o.Fixes[name] = append(o.Fixes[name], m[3])
		}
	}
	return o, err
}

// checkUpdate returns the result of `dnf check-update`, which obeys priorities but does not resolve dependencies.
func checkUpdate(ctx context.Context, installed pkgmgr.Versions, options ...string) (t pkgmgr.Transaction, err error) {
	const hasUpdates = 100
	out, err := pkgmgr.Run(ctx, "dnf", slices.Concat(cached, options, []string{"--quiet", "check-update"})...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != hasUpdates {
		return t, err
	}
	updates, obsoletes, _ := strings.Cut(out, "Obsoleting Packages")
	for _, m := range updateRow.FindAllStringSubmatch(updates, -1) {
		if m[2] != "src" {
			t.Add(installed, rpmName(m[1], m[2]), m[3])
		}
	}
	for _, m := range obsoletedRow.FindAllStringSubmatch(obsoletes, -1) {
		t.Add(installed, rpmName(m[1], m[2]), pkgmgr.Replaced)
	}
	return t, nil
}

var obsoletedRow = lazyregexp.New(`(?m)^    (\w[\w+.-]*)\.(\w+)\s`)

// plan returns what `dnf upgrade` would do without the excluded and the withheld packages, and without those that would replace them.
// It stays within the host's release.
func (Manager) plan(ctx context.Context, c system.Config, installed pkgmgr.Versions, options ...string) (pkgmgr.Transaction, error) {
	args := slices.Concat(cached, []string{"--nobest", "upgrade"}, options)
	var withheld []string
	known := origins{offers: map[string][]offer{}, builds: patch.Builds{}}
	for {
		t, err := resolveRPMs(ctx, installed, args)
		if err != nil {
			return t.Transaction, err
		}
		if err := known.add(ctx, t.Changes); err != nil {
			return t.Transaction, err
		}
		names, err := pkgmgr.Withheld(ctx, Manager{}, known.builds, t.Changes)
		if err != nil {
			return t.Transaction, err
		}
		withheld = append(withheld, names...)
		var more []string
		for _, one := range t.Changes {
			var option string
			switch {
			case c.WhyLeftOut(one.Name, false) != "", slices.Contains(names, one.Name):
				option = "--exclude=" + cmp.Or(t.replacers[one.Name], system.BareName(one.Name))
			case isForeign(one): // the host's own release may have an update too
				option = "--exclude=" + system.BareName(one.Name) + "-" + one.To
			default:
				continue
			}
			if slices.Contains(args, option) {
				return t.Transaction, fmt.Errorf("dnf would change %s despite %s: remove disable_excludes from its settings", one.Name, option)
			}
			more = append(more, option)
		}
		if len(more) == 0 {
			t.Withheld = withheld
			t.Builds = known.builds
			return t.Transaction, nil
		}
		args = append(args, more...)
	}
}

// transaction also knows, for each replaced package, the name and version of its successor.
type transaction struct {
	pkgmgr.Transaction
	replacers map[string]string
	added     []string // the packages that replace no version of their own
}

// resolveRPMs returns what a command of dnf would do.
func resolveRPMs(ctx context.Context, installed pkgmgr.Versions, args []string) (transaction, error) {
	out, err := pkgmgr.Run(ctx, "dnf", slices.Concat(args, []string{"--debuglevel=2", "--assumeno"})...) // declining is an error
	t := parseTransaction(out, installed)
	if len(t.Changes) == 0 && (err != nil || !strings.Contains(out, "Nothing to do")) {
		err = cmp.Or(err, errors.New("dnf printed no transaction"))
		return t, fmt.Errorf("resolve the updates: %w", pkgmgr.WithRemedy(err, "see `dnf upgrade --assumeno`"))
	}
	return t, nil
}

// parseTransaction reads dnf's table. A downgrade counts as a removal. The oldest build of a package that is installed
// several times, as kernels are, makes room for the new one, and does not count.
func parseTransaction(output string, installed pkgmgr.Versions) transaction {
	t := transaction{replacers: map[string]string{}}
	for _, part := range transactionPart.FindAllStringSubmatch(output, -1) {
		verb, _, _ := strings.Cut(part[1], " ")
		for _, row := range transactionRow.FindAllStringSubmatch(part[2], -1) {
			name := rpmName(row[1], row[2])
			ofOldKernel := (strings.HasPrefix(name, "kernel") || versionedModule.MatchString(name)) && system.HasKernel(t.Changes)
			switch {
			case verb == "Installing", verb == "Upgrading":
				t.Add(installed, name, row[3])
				if verb == "Installing" {
					t.added = append(t.added, name)
				}
				for _, old := range replacingRow.FindAllStringSubmatch(row[4], -1) {
					t.replacers[rpmName(old[1], old[2])] = row[1] + "-" + row[3]
				}
			case verb == "Downgrading", verb == "Removing" && t.Version(name) == "" && !ofOldKernel:
				t.Removed = append(t.Removed, name)
			}
		}
	}
	for name := range t.replacers {
		t.Add(installed, name, pkgmgr.Replaced)
	}
	return t
}

// versionedModule matches the package of a module that was built for one kernel.
var versionedModule = lazyregexp.New(`^kmod-.*-\d+\.\d+\.\d+-`)
