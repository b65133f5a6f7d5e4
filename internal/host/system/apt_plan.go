package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model"
)

// simulated matches a line of `apt-get --simulate`. The groups are the action, the package, its
// installed version, its next version, and the origins of the next version.
var simulated = regexp.MustCompile(`(?m)^(Inst|Remv|Purg) (\S+)(?: \[([0-9][\w.+~:-]*)\])?(?: \(([0-9][\w.+~:-]*) ([^\n]*))?`)

var securityOrigin = regexp.MustCompile(`(?i)[-/]security\b`)

func parseSimulation(output string) (t transaction) {
	for _, m := range simulated.FindAllStringSubmatch(output, -1) {
		if m[1] != "Inst" {
			t.removed = append(t.removed, m[2])
			continue
		}
		origins, _, _ := strings.Cut(m[5], " [")
		t.changes = append(t.changes, model.PackageChange{Name: m[2], From: m[3], To: m[4], Security: securityOrigin.MatchString(origins)})
	}
	slices.SortStableFunc(t.changes, byName)
	t.changes = slices.CompactFunc(t.changes, func(a, b model.PackageChange) bool { return a.Name == b.Name })
	return t
}

// samePhase replaces the machine ID by which apt decides whether a phased update is due. With their own IDs, the later
// hosts of a run would get updates that the first ones have skipped. It is constant, so that plans and separate runs agree too.
var samePhase = []string{"-o", "APT::Machine-ID=74686573657573000000000000000000"}

// simulate returns what a command of apt-get would do.
func simulate(ctx context.Context, options []string, command ...string) (transaction, error) {
	quiet := []string{"--simulate", "-o", "APT::Get::AutomaticRemove=false", "-o", "APT::Get::Assume-Yes=false"}
	out, err := run(ctx, "apt-get", slices.Concat(options, command, quiet, samePhase)...)
	return parseSimulation(out), err
}

// simulateUpgrade returns what dist-upgrade would do. If holds defeat its resolver, upgrade keeps the updates concerned back.
func simulateUpgrade(ctx context.Context, options []string) (transaction, error) {
	t, err := simulate(ctx, options, "dist-upgrade")
	if err != nil {
		return simulate(ctx, options, upgradeCommand...)
	}
	return t, nil
}

// planUpgrade returns what `apt-get dist-upgrade` would do if the excluded packages were held, and also those that it would downgrade.
func planUpgrade(ctx context.Context, c Config, options []string) (transaction, error) {
	t, err := simulateUpgrade(ctx, options)
	var holds []string
	for err == nil {
		more := slices.DeleteFunc(slices.Clone(t.removed), func(name string) bool { return c.whyLeftOut(name, false) == "" })
		more = slices.DeleteFunc(more, func(name string) bool { return slices.Contains(holds, name) }) // the removal is refused later
		for _, one := range t.changes {
			if slices.Contains(holds, one.Name) {
				return t, fmt.Errorf("apt would change %s even if it were held: see `apt-get --simulate dist-upgrade`", one.Name)
			}
			if c.whyLeftOut(one.Name, false) != "" || isDowngrade(one) {
				more = append(more, one.Name)
			}
		}
		if len(more) == 0 {
			return t, nil
		}
		holds = append(holds, more...)
		t, err = upgradeWithHolds(ctx, options, holds)
	}
	return t, fmt.Errorf("resolve the updates: %w; see `apt-get --simulate dist-upgrade`", err)
}

func isDowngrade(one model.PackageChange) bool {
	return one.From != "" && deb.Compare(one.To, one.From) < 0
}

// upgradeWithHolds simulates an upgrade on a copy of dpkg's database in which more packages are held.
func upgradeWithHolds(ctx context.Context, options, holds []string) (transaction, error) {
	status, err := os.ReadFile(dpkgStatus)
	if err != nil {
		return transaction{}, err
	}
	f, err := os.CreateTemp("", "theseus-status")
	if err != nil {
		return transaction{}, err
	}
	defer os.Remove(f.Name())
	_, err = f.WriteString(withHolds(string(status), holds))
	if err := errors.Join(err, f.Close()); err != nil {
		return transaction{}, err
	}
	own := []string{"--no-ignore-hold", "-o", "Dir::State::status=" + f.Name(), "-o", "Dir::Cache::pkgcache="}
	return simulateUpgrade(ctx, slices.Concat(options, own))
}

// withHolds returns dpkg's status file with the named packages on hold, whether they are installed or not.
func withHolds(status string, names []string) string {
	var text strings.Builder
	for _, name := range names { // a later paragraph for the same package overrides this one
		name, arch, foreign := strings.Cut(name, ":")
		if !foreign {
			arch = "all"
		}
		fmt.Fprintf(&text, "Package: %s\nStatus: hold ok not-installed\nArchitecture: %s\n\n", name, arch)
	}
	var hold bool
	for line := range strings.Lines(status) {
		if name, ok := strings.CutPrefix(line, "Package: "); ok {
			hold = slices.ContainsFunc(names, func(held string) bool { return bareName(held) == strings.TrimSpace(name) })
		} else if value, ok := strings.CutPrefix(line, "Status: "); ok && hold {
			_, state, _ := strings.Cut(value, " ")
			line = "Status: hold " + state
		}
		text.WriteString(line)
	}
	return text.String()
}

// heldPackages returns the packages that dpkg holds, without architectures: all architectures of a package have one version.
func heldPackages(ctx context.Context) (map[string]bool, error) {
	selections, err := run(ctx, "dpkg", "--get-selections", "*") // with a pattern, it includes packages that are not installed
	held := map[string]bool{}
	for line := range strings.Lines(selections) {
		if f := strings.Fields(line); len(f) == 2 && f[1] == "hold" {
			held[bareName(f[0])] = true
		}
	}
	return held, err
}
