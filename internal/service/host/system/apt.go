package system

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/scrub"
	"github.com/theseusd/theseus/internal/service/host/proc"
	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/model"
)

const (
	dpkgStatus = "/var/lib/dpkg/status"
	aptLists   = "/var/lib/apt/lists"
	searchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// errNoApt is returned on a host that another package manager maintains.
var errNoApt = errors.New("the host has no apt, which is the only package manager that Theseus drives")

// run runs a program that changes no installed package, and returns its output.
func run(ctx context.Context, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C", "PATH="+searchPath)
	cmd.Stderr, cmd.WaitDelay = &stderr, 5*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return "", fmt.Errorf("%s did not end in time: %w", program, ctx.Err())
	}
	if err != nil {
		return "", fmt.Errorf("%s failed (%w): %s", program, err, quoteApt(string(out)+"\n"+stderr.String()))
	}
	return string(out), nil
}

// aptCause matches the lines in which apt and dpkg say what is wrong.
var aptCause = regexp.MustCompile(`^(E: |dpkg: |Err:| \S.* : (Depends|PreDepends|Breaks|Conflicts): | .* subprocess returned )`)

// quoteApt returns the first errors in apt's output, or else its end, as one line without passwords.
func quoteApt(output string) string {
	var causes []string
	for line := range strings.Lines(strings.ReplaceAll(scrub.Output(output), "\r", "")) {
		if aptCause.MatchString(line) && len(causes) < 3 {
			causes = append(causes, shell.Excerpt(line))
		}
	}
	if len(causes) == 0 {
		return shell.Excerpt(scrub.Output(output))
	}
	return strings.Join(causes, " ")
}

// simulated matches a line of `apt-get --simulate`. The groups are the action, the package, its
// installed version, its next version, and the origins of that.
var simulated = regexp.MustCompile(`(?m)^(Inst|Remv|Purg) ([a-z0-9][a-z0-9+.:-]*)(?: \[([0-9][\w.+~:-]*)\])?(?: \(([0-9][\w.+~:-]*) ([^\n]*))?`)

var securityOrigin = regexp.MustCompile(`(?i)[-/]security\b`)

// parseSimulation returns the packages that apt would install, sorted, and those it would remove.
func parseSimulation(output string) (changes []model.PackageChange, removed []string) {
	for _, m := range simulated.FindAllStringSubmatch(output, -1) {
		if m[1] != "Inst" {
			removed = append(removed, m[2])
			continue
		}
		origins, _, _ := strings.Cut(m[5], " [")
		changes = append(changes, model.PackageChange{Name: m[2], From: m[3], To: m[4], Security: securityOrigin.MatchString(origins)})
	}
	slices.SortFunc(changes, byName)
	return slices.CompactFunc(changes, func(a, b model.PackageChange) bool { return a.Name == b.Name }), removed
}

// Pending returns the updates of installed packages by the lists of the last refresh, including
// those that a patch leaves out.
func Pending(ctx context.Context, c Config) ([]model.PackageChange, error) {
	if !exists(dpkgStatus) {
		return nil, errNoApt
	}
	if lists, _ := os.ReadDir(aptLists); !slices.ContainsFunc(lists, func(e os.DirEntry) bool { return strings.Contains(e.Name(), "_Packages") }) {
		return nil, errors.New("apt has no package lists: check its sources, and run `apt-get update`")
	}
	out, err := run(ctx, "apt-get", "--simulate", "--verbose-versions", "--ignore-hold", "--allow-change-held-packages", "dist-upgrade")
	if err != nil {
		return nil, err
	}
	changes, _ := parseSimulation(out) // a patch refuses removals once it knows its own list
	changes = slices.DeleteFunc(append(changes, parseKeptBack(out)...), func(p model.PackageChange) bool { return p.From == "" })
	slices.SortFunc(changes, byName)
	return changes, markLeftOut(ctx, changes, c)
}

func byName(a, b model.PackageChange) int { return strings.Compare(a.Name, b.Name) }

// keptBack is the reason for an update that apt does not install, as when it lacks a dependency.
const keptBack = "kept back by apt"

var (
	keptBackList = regexp.MustCompile(`(?m)^The following (?:packages have been kept back|upgrades have been deferred due to phasing):\n((?: .*\n)+)`)
	keptBackItem = regexp.MustCompile(`(\S+) \((\S+) => (\S+)\)`)
)

func parseKeptBack(output string) (changes []model.PackageChange) {
	for _, list := range keptBackList.FindAllStringSubmatch(output, -1) {
		for _, m := range keptBackItem.FindAllStringSubmatch(list[1], -1) {
			changes = append(changes, model.PackageChange{Name: m[1], From: m[2], To: m[3], LeftOut: keptBack})
		}
	}
	return changes
}

// markLeftOut sets the LeftOut field of the changes that a patch must not make.
func markLeftOut(ctx context.Context, changes []model.PackageChange, c Config) error {
	selections, err := run(ctx, "dpkg", "--get-selections")
	held := map[string]bool{}
	for line := range strings.Lines(selections) {
		if f := strings.Fields(line); len(f) == 2 && f[1] == "hold" {
			name, _, _ := strings.Cut(f[0], ":") // all architectures of a package have one version
			held[name] = true
		}
	}
	for i, p := range changes {
		switch name, _, _ := strings.Cut(p.Name, ":"); {
		case name == "theseus":
			changes[i].LeftOut = "Theseus upgrades itself"
		case held[name]:
			changes[i].LeftOut = "held"
		case c.excludes(name):
			changes[i].LeftOut = "excluded in host.yaml"
		}
	}
	return err
}

// PendingKey changes whenever the result of Pending may have changed.
func PendingKey() (key string) {
	for _, path := range []string{dpkgStatus, aptLists, "/etc/apt", "/etc/apt/sources.list", "/etc/apt/sources.list.d", "/etc/apt/preferences.d", ConfigFile} {
		if info, err := os.Stat(path); err == nil {
			key += info.ModTime().String()
		}
	}
	return key
}

// CheckDpkg fails if the host has no dpkg, or a package is half installed.
func CheckDpkg(ctx context.Context) error {
	if !exists(dpkgStatus) {
		return errNoApt
	}
	out, err := run(ctx, "dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package}\n")
	if err != nil {
		return err
	}
	for line := range strings.Lines(out) {
		if state, name, _ := strings.Cut(strings.TrimSpace(line), " "); !slices.Contains([]string{"installed", "config-files", "not-installed"}, state) {
			return fmt.Errorf("the package %s is %s: repair that with `dpkg --configure -a` or `apt-get install --fix-broken`", name, state)
		}
	}
	if journal, _ := os.ReadDir("/var/lib/dpkg/updates"); len(journal) > 0 {
		return errors.New("dpkg was interrupted: run `dpkg --configure -a`")
	}
	return nil
}

// CheckLocks returns an error that names the process which holds one of apt's locks.
func CheckLocks() error {
	for _, path := range []string{"/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock", aptLists + "/lock"} {
		f, err := os.Open(path)
		if err != nil {
			continue // apt creates it
		}
		lock := unix.Flock_t{Type: unix.F_WRLCK}
		err = unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock)
		if f.Close(); err == nil && lock.Type != unix.F_UNLCK {
			return fmt.Errorf("apt's lock is held by process %d (%s)", lock.Pid, proc.Name(int(lock.Pid)))
		}
	}
	return nil
}

var restartsByItself = regexp.MustCompile(`(?m)^\s*\$nrconf\{restart\}\s*=\s*['"]a['"]`)

// Warnings names old lists, and the programs that would restart services or reboot without asking the cluster.
func Warnings(ctx context.Context) (warnings []string) {
	if exists("/usr/bin/unattended-upgrade") {
		set, err := run(ctx, "apt-config", "shell", "EVERY", "APT::Periodic::Unattended-Upgrade", "REBOOT", "Unattended-Upgrade::Automatic-Reboot/b")
		what := "restart services"
		if strings.Contains(set, "REBOOT='true'") {
			what += " and reboot"
		}
		if err == nil && strings.Contains(set, "EVERY=") && !strings.Contains(set, "EVERY='0'") {
			warnings = append(warnings, "unattended-upgrades may "+what+` on its own: set APT::Periodic::Unattended-Upgrade "0"; in /etc/apt/apt.conf.d/20auto-upgrades`)
		}
	}
	if info, err := os.Stat(aptLists + "/partial"); err == nil && time.Since(info.ModTime()) > 7*24*time.Hour { // every refresh writes there
		warnings = append(warnings, "apt's lists were last refreshed on "+info.ModTime().UTC().Format(time.DateOnly)+", so updates may be missing: `theseus host patch --dry-run` refreshes them")
	}
	files, _ := filepath.Glob("/etc/needrestart/conf.d/*.conf")
	for _, file := range append(files, "/etc/needrestart/needrestart.conf") {
		if text, _ := os.ReadFile(file); restartsByItself.Match(text) && exists("/usr/sbin/needrestart") {
			warnings = append(warnings, "needrestart restarts services on its own after apt: set $nrconf{restart} = 'l'; in "+file)
		}
	}
	return warnings
}
