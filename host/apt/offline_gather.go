package apt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// Gatherer has this machine's apt fetch the updates of other hosts. It needs no root, and writes only to Dir.
type Gatherer struct {
	Dir     string            // an empty directory
	Sources string            // a file with apt's sources; "" selects this machine's
	Tell    func(text string) // gets progress and warnings
}

// inventory describes the hosts that have the same packages.
type inventory struct {
	hosts     []string
	installed pkgmgr.Versions // by name:architecture
	ubuntu    bool            // or a derivative of it
	native    string
	archs     []string
	status    string // for dpkg's database
}

var validArch = lazyregexp.New(`^[a-z0-9][a-z0-9-]*$`)

// inventoryOf leaves the relationships out of the status, since apt needs only those of the archive's versions.
func inventoryOf(h model.Host) (inventory, error) {
	in := inventory{hosts: []string{h.Name}, installed: h.Installed, ubuntu: strings.HasPrefix(h.Distribution, "Ubuntu")}
	var status strings.Builder
	for _, full := range slices.Sorted(maps.Keys(h.Installed)) {
		name, arch, _ := strings.Cut(full, ":")
		if name == "dpkg" {
			in.native = arch
		}
		if slices.Contains(changedByUbuntu, name) && ubuntuBuild.MatchString(h.Installed[full]) {
			in.ubuntu = true
		}
		if arch != "all" && !slices.Contains(in.archs, arch) {
			in.archs = append(in.archs, arch)
		}
		if !validArch.MatchString(arch) || (deb.Package{Name: name, Version: h.Installed[full]}).Check() != nil {
			return in, fmt.Errorf("%.80q in version %.80q is not a Debian package", full, h.Installed[full])
		}
		fmt.Fprintf(&status, "Package: %s\nStatus: install ok installed\nArchitecture: %s\nVersion: %s\n", name, arch, h.Installed[full])
		if arch != "all" {
			status.WriteString("Multi-Arch: same\n") // otherwise two architectures of a package conflict
		}
		status.WriteString("\n")
	}
	in.status = status.String()
	switch {
	case len(h.Installed) == 0:
		return in, errors.New("the list lacks its installed packages, as when a host does not answer")
	case in.native == "":
		return in, errors.New("it has no dpkg, and so cannot install debs")
	}
	return in, nil
}

// Gather downloads the debs that hosts need, and returns their directory.
func (g Gatherer) Gather(ctx context.Context, hosts []model.Host) (dir string, err error) {
	var all []inventory
	var archs []string
	for _, h := range hosts {
		in, err := inventoryOf(h)
		if err != nil {
			return "", fmt.Errorf("%s: %w: list the hosts again, or select the others with `theseus host list --on HOSTS`", h.Name, err)
		}
		if i := slices.IndexFunc(all, func(other inventory) bool { return other.status == in.status }); i >= 0 {
			all[i].hosts = append(all[i].hosts, h.Name)
			continue
		}
		all = append(all, in)
		archs = append(archs, in.archs...)
	}
	slices.Sort(archs)
	if err := g.refresh(ctx, slices.Compact(archs)); err != nil {
		return "", err
	}
	p := pkgmgr.Patch{Dir: g.Dir}
	var count int
	for _, in := range all {
		names := natural.List(in.hosts, 5)
		wanted, err := g.resolve(ctx, in, func(text string) { g.Tell("warning: " + names + ": " + text) })
		if err != nil {
			return "", fmt.Errorf("%s: %w", names, err)
		}
		g.Tell(names + ": " + model.Counted(len(wanted), "deb"))
		count += len(wanted)
		if len(wanted) == 0 {
			continue
		}
		if err := FetchDebs(ctx, p, wanted...); err != nil { // apt skips the debs that are there already
			return "", fmt.Errorf("download the updates: %w", err)
		}
	}
	if count == 0 {
		return "", errors.New("the sources have no update for these hosts, so no package was written")
	}
	return p.File("debs/partial"), nil
}

// configure makes apt see the packages of in. Of this machine's settings, the pins do not apply; proxies, keys and logins do.
func (g Gatherer) configure(in inventory) error {
	p := pkgmgr.Patch{Dir: g.Dir}
	settings := WithoutHooks + fmt.Sprintf(`#clear APT::Update::Pre-Invoke;
APT::Architecture "%s";
APT::Architectures "%s";
Dir::State::status "%[3]s/status";
Dir::State::extended_states "%[3]s/extended_states";
Dir::Log "%[3]s";
Dir::Etc::preferences "/dev/null";
Dir::Etc::preferencesparts "/dev/null";
APT::Default-Release "";
APT::Install-Recommends "false";
APT::Install-Suggests "false";
APT::Get::Always-Include-Phased-Updates "false";
APT::Get::Never-Include-Phased-Updates "true";
APT::Get::Phase-Policy "false";
APT::Get::AllowUnauthenticated "false";
Acquire::AllowInsecureRepositories "false";
Acquire::Languages "none";
Acquire::GzipIndexes "false";
`, in.native, strings.Join(in.archs, ","), g.Dir)
	if g.Sources != "" {
		file, err := filepath.Abs(g.Sources)
		if err != nil {
			return err
		}
		settings += fmt.Sprintf("Dir::Etc::sourcelist %q;\nDir::Etc::sourceparts \"-\";\n", file)
	}
	if err := Configure(p, settings); err != nil {
		return err
	}
	if err := os.WriteFile(p.File("status"), []byte(in.status), 0o644); err != nil {
		return err
	}
	return os.RemoveAll(p.File("pkgcache.bin")) // apt would take a status of the same size and second for the one in its cache
}

func (g Gatherer) refresh(ctx context.Context, archs []string) error {
	if _, err := exec.LookPath("apt-get"); err != nil {
		return errors.New("this machine has no apt: run the command on one with the hosts' distribution, or in such a container")
	}
	if _, err := os.Stat(g.Sources); err != nil && g.Sources != "" {
		return fmt.Errorf("read the sources: %w", err)
	}
	if len(archs) == 0 {
		return errors.New("the list has no hosts: write it with `theseus host list -o json`")
	}
	if err := g.configure(inventory{native: archs[0], archs: archs}); err != nil {
		return err
	}
	g.Tell("fetching the package lists")
	options := Options(pkgmgr.Patch{Dir: g.Dir})
	if err := UpdateLists(ctx, options...); err != nil {
		return pkgmgr.RefreshError(err, cmp.Or(g.Sources, "/etc/apt"))
	}
	out, err := pkgmgr.Run(ctx, "apt-cache", append(options, "policy")...)
	if err == nil && !SecurityRelease.MatchString(out) {
		g.Tell("warning: no source is a security archive, so security fixes may be missing")
	}
	return err
}

// resolve returns the debs that in needs, as NAME=VERSION.
func (g Gatherer) resolve(ctx context.Context, in inventory, warn func(string)) (wanted []string, err error) {
	if err := g.configure(in); err != nil {
		return nil, err
	}
	options := Options(pkgmgr.Patch{Dir: g.Dir})
	if err := checkOrigins(ctx, options, in); err != nil {
		return nil, err
	}
	policies, err := ReadPolicies(ctx, options, slices.Sorted(maps.Keys(in.installed)))
	if err != nil {
		return nil, err
	}
	if err := checkRelease(policies["base-files"]); err != nil {
		return nil, err
	}
	t, err := SimulateRelease(ctx, options)
	if err != nil {
		return nil, fmt.Errorf("resolve the updates: %w", err)
	}
	for _, one := range t.Changes {
		if one.From != one.To && one.Name != "theseus" { // apt would reinstall a version to get its relationships
			wanted = append(wanted, one.Name+"="+one.To)
		}
	}
	lists := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(policies)) {
		var problem string
		switch policy := policies[name]; {
		case name == "theseus" || system.VersionedKernel.MatchString(name): // the archive drops old kernels
			continue
		case slices.Contains(t.Removed, name):
			problem = "a patch may be refused, because the updates would remove "
		case len(policy.Offered) == 0 || deb.Compare(policy.Offered[0], policy.Installed) < 0:
			problem = "updates may be missing, because the sources have no version, or only older ones, of "
		case policy.Candidate != policy.Installed && t.Version(name) == "":
			problem = "the package lacks the updates that are phased, or that apt keeps back: "
		default:
			continue
		}
		lists[problem] = append(lists[problem], name)
	}
	for _, problem := range slices.Sorted(maps.Keys(lists)) {
		warn(problem + natural.List(lists[problem], 10))
	}
	return wanted, nil
}

// checkOrigins refuses Debian's archive for Ubuntu and its derivatives, and Ubuntu's for any other host.
func checkOrigins(ctx context.Context, options []string, in inventory) error {
	foreign := "Ubuntu"
	if in.ubuntu {
		foreign = "Debian"
	}
	out, err := pkgmgr.Run(ctx, "apt-cache", append(options, "policy")...)
	if err == nil && strings.Contains(out, "o="+foreign+",") {
		return fmt.Errorf("apt's sources are for another distribution (%s): name the hosts' sources with --sources FILE, "+
			"and build one package for each release", foreign)
	}
	return err
}

// checkRelease compares the versions of base-files.
func checkRelease(base Policy) error {
	same := func(version string) bool { return sameBase(version, base.Installed) }
	if len(base.Offered) == 0 || same(base.Candidate) && slices.ContainsFunc(base.Offered, same) {
		return nil
	}
	return fmt.Errorf("apt's sources are for another release (base-files %s, not %s): name the hosts' sources with --sources FILE, "+
		"and build one package for each release", base.Offered[0], base.Installed)
}
