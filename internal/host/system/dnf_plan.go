package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// replaced is the next version of a package that another one obsoletes.
const replaced = "(replaced)"

var (
	// dnfCached makes dnf read the system's cache, and fail if a repository is missing there.
	dnfCached = []string{"--cacheonly", "--color=never", "--setopt=cachedir=" + dnfCache, "--setopt=*.skip_if_unavailable=0"}
	// dnfUnlocked makes dnf show what its excludes and version locks hide.
	dnfUnlocked = []string{"--disableexcludes=all", "--disableplugin=versionlock"}

	// advisoryRow matches type, name, version and architecture in `dnf updateinfo list --all`.
	advisoryRow = regexp.MustCompile(`(?m)^[i ] \S+ +(\S+) +(\S+)-([^\s-]+-[^\s-]+)\.(\w+)$`)
	// updateRow matches name, architecture and version in `dnf check-update`. dnf may wrap a row.
	updateRow = regexp.MustCompile(`(?m)^(\w[\w+.-]*)\.(\w+)\s+([\w.+~^:]+-[\w.+~^]+)\s`)
	// transactionPart matches a heading of dnf's table, and its rows.
	transactionPart = regexp.MustCompile(`(?m)^([A-Z][\w/ ]*):\n((?: .*\n)+)`)
	// transactionRow matches name, architecture and version, and then the lines about replaced packages.
	transactionRow = regexp.MustCompile(`(?m)^ (\w[\w+.-]*)\s+(\w+)\s+([\w.+~^:]+-[\w.+~^]+)\s+\S+\s+[\d.]+ .*((?:\n +replacing .*)*)`)
	replacingRow   = regexp.MustCompile(`replacing +(\S+)\.(\w+) `)
)

func (d dnf) Pending(ctx context.Context, c Config) (Updates, error) {
	o, err := d.offers(ctx)
	if err != nil {
		return Updates{}, err
	}
	var t transaction
	if os.Geteuid() == 0 {
		t, err = d.plan(ctx, c, o.installed)
	} else { // dnf resolves a transaction only for root
		t, err = checkUpdate(ctx, o.installed, "--exclude=theseus")
	}
	return o.updates(t, func(one model.PackageChange) string {
		return cmp.Or(c.whyLeftOut(one.Name, false), "held by dnf's excludes, locks, priorities or dependencies")
	}), err
}

func (d dnf) offers(ctx context.Context) (o offers, err error) {
	o = offers{compare: compareRPM, candidates: versions{}, fixes: map[string][]string{}}
	if o.installed, err = d.versions(ctx); err != nil {
		return o, err
	}
	all, err := checkUpdate(ctx, o.installed, dnfUnlocked...)
	if err != nil {
		return o, fmt.Errorf("%w; check its repositories, and run `dnf makecache`", err)
	}
	for _, one := range all.changes {
		o.candidates[one.Name] = one.To
	}
	out, err := run(ctx, "dnf", slices.Concat(dnfCached, dnfUnlocked, []string{"--quiet", "updateinfo", "list", "--all"})...)
	advisories := advisoryRow.FindAllStringSubmatch(out, -1)
	if len(advisories) == 0 {
		o.unknown = "no repository of dnf has security advisories"
	}
	for _, m := range advisories {
		name, isFix := rpmName(m[2], m[4]), m[1] == "security" || strings.HasSuffix(m[1], "/Sec.")
		if isFix && m[4] != "src" && compareRPM(m[3], o.installed[name]) > 0 {
			o.fixes[name] = append(o.fixes[name], m[3])
		}
	}
	return o, err
}

// checkUpdate returns the result of `dnf check-update`, which obeys priorities but does not resolve dependencies.
func checkUpdate(ctx context.Context, installed versions, options ...string) (t transaction, err error) {
	const hasUpdates = 100
	out, err := run(ctx, "dnf", slices.Concat(dnfCached, options, []string{"--quiet", "check-update"})...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != hasUpdates {
		return t, err
	}
	updates, obsoletes, _ := strings.Cut(out, "Obsoleting Packages")
	for _, m := range updateRow.FindAllStringSubmatch(updates, -1) {
		if m[2] != "src" {
			t.add(installed, rpmName(m[1], m[2]), m[3])
		}
	}
	for _, m := range obsoletedRow.FindAllStringSubmatch(obsoletes, -1) {
		t.add(installed, rpmName(m[1], m[2]), replaced)
	}
	return t, nil
}

var obsoletedRow = regexp.MustCompile(`(?m)^    (\w[\w+.-]*)\.(\w+)\s`)

// add adds a change, unless t has one for that package.
func (t *transaction) add(installed versions, name, version string) {
	one := model.PackageChange{Name: name, From: installed[name], To: version}
	if i, found := slices.BinarySearchFunc(t.changes, one, byName); !found {
		t.changes = slices.Insert(t.changes, i, one)
	}
}

// plan returns what `dnf upgrade` would do without the excluded packages, and without those that would replace them.
func (dnf) plan(ctx context.Context, c Config, installed versions, options ...string) (transaction, error) {
	args := slices.Concat(dnfCached, options, []string{"--nobest", "upgrade"})
	for {
		t, err := resolveRPMs(ctx, installed, args)
		var more []string
		for _, one := range t.changes {
			if c.whyLeftOut(one.Name, false) == "" {
				continue
			}
			option := "--exclude=" + cmp.Or(t.replacers[one.Name], bareName(one.Name))
			if slices.Contains(args, option) {
				return t.transaction, fmt.Errorf("dnf would change %s despite %s: remove disable_excludes from its settings", one.Name, option)
			}
			more = append(more, option)
		}
		if err != nil || len(more) == 0 {
			return t.transaction, err
		}
		args = append(args, more...)
	}
}

// dnfTransaction also knows, for each replaced package, the name and version of its successor.
type dnfTransaction struct {
	transaction
	replacers map[string]string
}

// resolveRPMs returns what a command of dnf would do.
func resolveRPMs(ctx context.Context, installed versions, args []string) (dnfTransaction, error) {
	out, err := run(ctx, "dnf", slices.Concat(args, []string{"--debuglevel=2", "--assumeno"})...) // declining the transaction is an error
	t := parseTransaction(out, installed)
	if len(t.changes) == 0 && (err != nil || !strings.Contains(out, "Nothing to do")) {
		err = cmp.Or(err, errors.New("dnf printed no transaction"))
		return t, fmt.Errorf("resolve the updates: %w", withRemedy(err, "see `dnf upgrade --assumeno`"))
	}
	return t, nil
}

// parseTransaction reads dnf's table. A downgrade counts as a removal. The oldest build of a package that is installed
// several times, as kernels are, makes room for the new one, and does not count.
func parseTransaction(output string, installed versions) dnfTransaction {
	t := dnfTransaction{replacers: map[string]string{}}
	for _, part := range transactionPart.FindAllStringSubmatch(output, -1) {
		verb, _, _ := strings.Cut(part[1], " ")
		for _, row := range transactionRow.FindAllStringSubmatch(part[2], -1) {
			name := rpmName(row[1], row[2])
			ofOldKernel := (strings.HasPrefix(name, "kernel") || versionedModule.MatchString(name)) && HasKernel(t.changes)
			switch {
			case verb == "Installing", verb == "Upgrading":
				t.add(installed, name, row[3])
				for _, old := range replacingRow.FindAllStringSubmatch(row[4], -1) {
					t.replacers[rpmName(old[1], old[2])] = row[1] + "-" + row[3]
				}
			case verb == "Downgrading", verb == "Removing" && t.version(name) == "" && !ofOldKernel:
				t.removed = append(t.removed, name)
			}
		}
	}
	for name := range t.replacers {
		t.add(installed, name, replaced)
	}
	return t
}

// versionedModule matches the package of a module that was built for one kernel.
var versionedModule = regexp.MustCompile(`^kmod-.*-\d+\.\d+\.\d+-`)
