package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/proc"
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
	Pending(ctx context.Context, c Config) (Updates, error)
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

	// refresh refreshes the host's package lists, without making an operator's command fail.
	refresh(ctx context.Context) error
	// listsDate returns a time at which the lists were current, whoever has fetched them, or the zero time.
	listsDate() time.Time
	// readFixes reads the CVE ids of changes; see Patch.ReadFixes. It may reuse known, and leaves out the changes that it has not tried.
	readFixes(ctx context.Context, p Patch, changes []model.PackageChange, known readings, fetch bool) (readings, error)
	// mentions is Mentions for packages that are installed.
	mentions(ctx context.Context, id string, packages versions) ([]Mention, error)
	// script returns the lines of installScript that install changes.
	script(p Patch, c Config, changes []model.PackageChange) (string, error)
	// barred names the frozen changes that the package manager's settings no longer allow.
	barred(ctx context.Context, p Patch, installed versions, changes []model.PackageChange) ([]string, error)
	versions(ctx context.Context) (versions, error)
	// keptBack names the frozen changes that an installation would not make now.
	keptBack(ctx context.Context, p Patch, installed versions, changes []model.PackageChange) ([]string, error)
	compare(a, b string) int
	// stateFiles returns patterns for the files whose timestamps change whenever the result of Pending may have changed.
	stateFiles() []string
}

// unsupported is the error for a host whose package manager Theseus cannot use.
type unsupported string

func (e unsupported) Error() string { return string(e) }
func (unsupported) Unwrap() error   { return errors.ErrUnsupported }

// Manager returns the package manager that c names, or else the host's.
func (c Config) Manager() Manager {
	if c.PackageManager == "dnf" || c.PackageManager == "" && !exists("/usr/bin/apt-get") && exists("/usr/bin/dnf") {
		return dnf{}
	}
	return apt{}
}

// CanUndo reports whether the host's package manager has an undo.
func (c Config) CanUndo() bool { return c.Manager() == apt{} }

// StateKey changes whenever the results of Pending or Installed may have changed.
func StateKey(m Manager) string { return filesKey(append(m.stateFiles(), ConfigFile)...) }

// filesKey changes with the files that match the patterns.
func filesKey(patterns ...string) (key string) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil {
				key += fmt.Sprintln(path, info.ModTime().UnixNano(), info.Size())
			}
		}
	}
	return key
}

// versions holds the installed version of each package, under its name with and without ":architecture".
type versions map[string]string

// has reports whether a change has been made.
func (v versions) has(one model.PackageChange) bool {
	return cmp.Or(v[one.Name], replaced) == one.To || v[one.Name] == "" && isRemoval(one)
}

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
		if installed.has(one) {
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
		return !installed.has(one) || slices.Contains(present, one.Name)
	}), err
}

func byName(a, b model.PackageChange) int { return strings.Compare(a.Name, b.Name) }

func isNew(one model.PackageChange) bool { return one.From == "" }

// bareName returns a package's name without ":architecture".
func bareName(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

// whyLeftOut returns why a patch must not change a package, or "".
func (c Config) whyLeftOut(name string, held bool) string {
	switch {
	case bareName(name) == "theseus":
		return "Theseus upgrades itself"
	case held:
		return "held"
	case c.excludes(name):
		return "excluded in host.yaml"
	}
	return ""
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
