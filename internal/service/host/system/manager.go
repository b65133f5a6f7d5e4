package system

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/service/host/hazard"
	"github.com/theseusd/theseus/internal/service/host/proc"
	"github.com/theseusd/theseus/model"
)

// Manager is the host's package manager.
type Manager interface {
	// Check returns an error if the package database is broken.
	Check(ctx context.Context) error
	// CheckLocks returns an error if a process holds one of the package manager's locks. The error names the
	// process.
	CheckLocks() error
	// Pending returns the updates of installed packages, including those that a patch leaves out. It does not
	// refresh the package lists.
	Pending(ctx context.Context, c Config) ([]model.PackageChange, error)
	// Files returns the files of the packages in changes, as they are installed now.
	Files(ctx context.Context, changes []model.PackageChange) (map[string]bool, error)
	// WantsReboot reports whether the package manager asks for a reboot, and why. It supplements NeedsReboot.
	WantsReboot(ctx context.Context) (model.Need, string)
	// Warnings reports outdated package lists, and programs that would restart services or reboot without
	// asking the cluster.
	Warnings(ctx context.Context) []string

	// Resolve refreshes the package lists and copies them to p. It returns the packages that an installation
	// will change, and the names of those whose updates it leaves out.
	Resolve(ctx context.Context, p Patch, c Config, securityOnly bool) (changes []model.PackageChange, leftOut []string, err error)
	// Download fetches the packages that Resolve returned into p.
	Download(ctx context.Context, p Patch, changes []model.PackageChange) error

	// script returns the lines of installScript that install changes.
	script(p Patch, changes []model.PackageChange) string
	versions(ctx context.Context) (versions, error)
	// overtaken reports whether an operator has removed a package, or installed another version of it, since
	// Freeze fixed the patch's versions.
	overtaken(installed string, one model.PackageChange) bool
	// stateFiles returns the files whose timestamps change whenever the result of Pending may have changed.
	stateFiles() []string
}

// Manager returns the package manager that c names, or else the host's.
func (c Config) Manager() Manager {
	if c.PackageManager == "dnf" || c.PackageManager == "" && !exists("/usr/bin/apt-get") && exists("/usr/bin/dnf") {
		return dnf{}
	}
	return apt{}
}

// StateKey changes whenever the results of Pending or Installed may have changed.
func StateKey(m Manager) (key string) {
	for _, path := range append(m.stateFiles(), ConfigFile) {
		if info, err := os.Stat(path); err == nil {
			key += info.ModTime().String()
		}
	}
	return key
}

// versions holds the installed version of each package, under its name with and without ":architecture".
type versions map[string]string

// Installed returns the version of each installed package, by name:architecture.
func Installed(ctx context.Context, m Manager) (map[string]string, error) {
	all, err := m.versions(ctx)
	maps.DeleteFunc(all, func(name, _ string) bool { return !strings.Contains(name, ":") })
	return all, err
}

// presentFile names the packages that had their frozen version before the installation began, one on each line.
const presentFile = "present"

// notePresent writes presentFile, unless the installation has begun.
func (p Patch) notePresent(installed versions, changes []model.PackageChange) error {
	if p.Begun() {
		return nil
	}
	var names []byte
	for _, one := range changes {
		if installed[one.Name] == one.To {
			names = append(names, one.Name+"\n"...)
		}
	}
	return durable.WriteBytes(p.file(presentFile), 0o644, names)
}

// Changed returns the changes that the installation has made, fully or in part. It leaves out those that an
// operator has made since the freeze.
func (p Patch) Changed(ctx context.Context, changes []model.PackageChange) ([]model.PackageChange, error) {
	names, err := os.ReadFile(p.file(presentFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	present := strings.Fields(string(names))
	installed, err := p.Manager.versions(ctx)
	return slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool {
		return installed[one.Name] != one.To || slices.Contains(present, one.Name)
	}), err
}

func byName(a, b model.PackageChange) int { return strings.Compare(a.Name, b.Name) }

// whyLeftOut returns why a patch must not change a package, or "".
func (c Config) whyLeftOut(name string, held bool) string {
	switch name, _, _ = strings.Cut(name, ":"); {
	case name == "theseus":
		return "Theseus upgrades itself"
	case held:
		return "held"
	case c.excludes(name):
		return "excluded in host.yaml"
	}
	return ""
}

// choose splits pending updates into those to install, and the names of those that are left out. An update
// that apt keeps back has no known origin, so it is treated as a possible security update.
func choose(pending []model.PackageChange, securityOnly bool) (wanted []model.PackageChange, leftOut []string) {
	for _, one := range pending {
		switch {
		case securityOnly && !one.Security && one.LeftOut != keptBack:
		case one.LeftOut != "":
			leftOut = append(leftOut, one.Name)
		default:
			wanted = append(wanted, one)
		}
	}
	return wanted, leftOut
}

// checkSecuritySource returns an error if updates are pending but the host has no source that marks security
// updates. It runs program, whose output matches sign if there is such a source. lack begins the error
// message.
func checkSecuritySource(ctx context.Context, pending []model.PackageChange, sign *regexp.Regexp, lack, program string, args ...string) error {
	if len(pending) == 0 || slices.ContainsFunc(pending, func(p model.PackageChange) bool { return p.Security }) {
		return nil
	}
	out, err := run(ctx, program, args...)
	if err == nil && !sign.MatchString(out) {
		err = fmt.Errorf("%s, so it is not known which of its %s are for security: add the distribution's security repository, or leave out --security", lack, model.Counted(len(pending), "update"))
	}
	return err
}

// byHand is the remedy for an update that a patch cannot install.
const byHand = "install that update by hand in a maintenance, or list it under \"exclude\" in " + ConfigFile

// checkChanges returns an error if a patch would remove a package, or depends on an update that is left out.
func checkChanges(changes, pending []model.PackageChange, removed []string, remedy string) error {
	if len(removed) > 0 {
		return fmt.Errorf("an update would remove %s: %s", hazard.List(removed, 5), remedy)
	}
	for _, one := range pending {
		if one.LeftOut != "" && slices.ContainsFunc(changes, func(c model.PackageChange) bool { return c.Name == one.Name }) {
			return fmt.Errorf("another update needs %s %s, which is left out (%s): allow it, or list the package that needs it under \"exclude\" in %s", one.Name, one.To, one.LeftOut, ConfigFile)
		}
	}
	return nil
}

// checkLocks returns an error if a process has locked one of the files. The error names the process.
func checkLocks(program string, paths ...string) error {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			continue // the package manager creates the file when it needs it
		}
		lock := unix.Flock_t{Type: unix.F_WRLCK}
		err = unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock)
		if f.Close(); err == nil && lock.Type != unix.F_UNLCK {
			return fmt.Errorf("%s's lock is held by process %d (%s)", program, lock.Pid, proc.Name(int(lock.Pid)))
		}
	}
	return nil
}

// pathSet returns the set of paths in a list. It also adds each path with the prefix /usr, because with a
// merged /usr a package may list /usr/lib/x as /lib/x.
func pathSet(list string) map[string]bool {
	paths := map[string]bool{}
	for line := range strings.Lines(list) {
		path := strings.TrimSuffix(line, "\n")
		paths[path], paths["/usr"+path] = true, true
	}
	return paths
}
