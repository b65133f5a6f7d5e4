package apt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// simulated matches a line of `apt-get --simulate`. The groups are the action, the package, its
// installed version, its next version, and the origins of the next version.
var simulated = lazyregexp.New(`(?m)^(Inst|Remv|Purg) (\S+)(?: \[([0-9][\w.+~:-]*)\])?(?: \(([0-9][\w.+~:-]*) ([^\n]*))?`)

var securityOrigin = lazyregexp.New(`(?i)[-/]security\b`)

func parseSimulation(output string) (t pkgmgr.Transaction) {
	for _, m := range simulated.FindAllStringSubmatch(output, -1) {
		if m[1] != "Inst" {
			t.Removed = append(t.Removed, m[2])
			continue
		}
		origins, _, _ := strings.Cut(m[5], " [")
		t.Changes = append(t.Changes, model.PackageChange{Name: m[2], From: m[3], To: m[4], Security: securityOrigin.MatchString(origins)})
	}
	slices.SortStableFunc(t.Changes, system.ByName)
	t.Changes = slices.CompactFunc(t.Changes, func(a, b model.PackageChange) bool { return a.Name == b.Name })
	return t
}

// samePhase replaces the machine ID by which apt decides whether a phased update is due. With their own IDs, the later
// hosts of a run would get updates that the first ones have skipped. It is constant, so that plans and separate runs agree too.
var samePhase = []string{"-o", "APT::Machine-ID=74686573657573000000000000000000"}

// Simulate returns what a command of apt-get would do.
func Simulate(ctx context.Context, options []string, command ...string) (pkgmgr.Transaction, error) {
	quiet := []string{"--simulate", "-o", "APT::Get::AutomaticRemove=false", "-o", "APT::Get::Assume-Yes=false"}
	out, err := runUnbarred(ctx, "apt-get", slices.Concat(options, command, quiet, samePhase)...)
	return parseSimulation(out), err
}

// SimulateUpgrade returns what dist-upgrade would do. If holds defeat its resolver, upgrade keeps the updates concerned back.
func SimulateUpgrade(ctx context.Context, options []string) (pkgmgr.Transaction, error) {
	t, err := Simulate(ctx, options, "dist-upgrade")
	if err != nil {
		return Simulate(ctx, options, upgradeCommand...)
	}
	return t, nil
}

// PlanPatch is PlanUpgrade with the lists of a patch, in which it records the plan.
func PlanPatch(ctx context.Context, p pkgmgr.Patch, c system.Config) (pkgmgr.Transaction, error) {
	t, err := PlanUpgrade(ctx, c, Options(p))
	if err != nil {
		return t, err
	}
	return t, p.NotePlan(t)
}

// PlanUpgrade returns what `apt-get dist-upgrade` would do if these packages were held: the excluded and the withheld
// ones, and those that it would downgrade. It stays within the host's release, and takes no halted version.
func PlanUpgrade(ctx context.Context, c system.Config, options []string) (pkgmgr.Transaction, error) {
	own, err := ownRelease(ctx, options)
	if err != nil {
		return pkgmgr.Transaction{}, err
	}
	defer own.close()
	t, err := own.simulateUpgrade(ctx)
	options = own.options
	builds := patch.Builds{}
	var holds, withheld []string
	for err == nil {
		if err := addBuilds(ctx, options, builds, t.Changes); err != nil {
			return t, err
		}
		names, unknown := pkgmgr.Withheld(ctx, Manager{}, builds, t.Changes)
		if unknown != nil {
			return t, unknown
		}
		withheld = append(withheld, names...)
		more := lists.Without(t.Removed, func(name string) bool { return c.WhyLeftOut(name, false) == "" })
		more = slices.DeleteFunc(more, func(name string) bool { return slices.Contains(holds, name) }) // the removal is refused later
		for _, one := range t.Changes {
			if slices.Contains(holds, one.Name) {
				return t, fmt.Errorf("apt would change %s even if it were held: see `apt-get --simulate dist-upgrade`", one.Name)
			}
			if c.WhyLeftOut(one.Name, false) != "" || isDowngrade(one) || slices.Contains(names, one.Name) {
				more = append(more, one.Name)
			}
		}
		if len(more) == 0 {
			t.Withheld = withheld
			t.Builds = builds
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
func upgradeWithHolds(ctx context.Context, options, holds []string) (pkgmgr.Transaction, error) {
	status, err := os.ReadFile(DpkgStatus)
	if err != nil {
		return pkgmgr.Transaction{}, err
	}
	f, err := os.CreateTemp("", "theseus-status")
	if err != nil {
		return pkgmgr.Transaction{}, err
	}
	defer os.Remove(f.Name())
	_, err = f.WriteString(withHolds(string(status), holds))
	if err := errors.Join(err, f.Close()); err != nil {
		return pkgmgr.Transaction{}, err
	}
	own := []string{"--no-ignore-hold", "-o", "Dir::State::status=" + f.Name(), "-o", "Dir::Cache::pkgcache="}
	return SimulateUpgrade(ctx, slices.Concat(options, own))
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
			hold = slices.ContainsFunc(names, func(held string) bool { return system.BareName(held) == strings.TrimSpace(name) })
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
	selections, err := pkgmgr.Run(ctx, "dpkg", "--get-selections", "*") // with a pattern, it includes packages that are not installed
	held := map[string]bool{}
	for line := range strings.Lines(selections) {
		if f := strings.Fields(line); len(f) == 2 && f[1] == "hold" {
			held[system.BareName(f[0])] = true
		}
	}
	return held, err
}
