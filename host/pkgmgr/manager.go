// Package pkgmgr defines a package manager, and holds the code that apt and dnf share: the directory of a patch,
// transactions, and the record of refreshes.
package pkgmgr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Manager is the host's package manager.
type Manager interface {
	// Check returns an error if the package database is broken.
	Check(ctx context.Context) error
	// CheckLocks returns an error if a process holds one of the package manager's locks. The error names the
	// process.
	CheckLocks() error
	// Pending returns the updates of installed packages, including those that a patch leaves out. It does not
	// Refresh the package lists.
	Pending(ctx context.Context, c system.Config) (Updates, error)
	// Files returns the files of the packages in changes, as they are installed now.
	Files(ctx context.Context, changes []model.PackageChange) (map[string]bool, error)
	// FilesByPackage returns a PathSet for each of the named packages that is installed. No name reaches a command or a path.
	FilesByPackage(ctx context.Context, names []string) (map[string]map[string]bool, error)
	// WantsReboot reports whether the package manager asks for a reboot, and why. It supplements kernel.NeedsReboot.
	WantsReboot(ctx context.Context) (model.Need, string)
	// Warnings reports outdated package lists, and programs that would restart services or reboot without
	// asking the cluster.
	Warnings(ctx context.Context) []string

	// Resolve refreshes the package lists and copies them to p. It returns the packages that an installation
	// will change, and the names of those whose updates it leaves out.
	Resolve(ctx context.Context, p Patch, c system.Config, s Selection) (changes []model.PackageChange, leftOut []string, err error)
	// Download fetches the packages that Resolve returned into p.
	Download(ctx context.Context, p Patch, changes []model.PackageChange) error

	// Refresh refreshes the host's package lists, without making an operator's command fail.
	Refresh(ctx context.Context) error
	// ListsDate returns a time at which the lists were current, whoever has fetched them, or the zero time.
	ListsDate() time.Time
	// ReadFixes reads the CVE ids of changes; see Patch.ReadFixes. It may reuse known, and leaves out the changes that it has not tried.
	ReadFixes(ctx context.Context, p Patch, changes []model.PackageChange, known CVEReadings, fetch bool) (CVEReadings, error)
	// Mentions is Mentions for packages that are installed.
	Mentions(ctx context.Context, id string, packages Versions) ([]system.Mention, error)
	// Script returns the shell lines that install changes.
	Script(p Patch, c system.Config, changes []model.PackageChange) (string, error)
	// Barred names the frozen changes that the package manager's settings no longer allow, unless KeptBack finds them.
	Barred(ctx context.Context, p Patch, changes []model.PackageChange) ([]string, error)
	// Catalog returns what the lists of p offer for the packages in changes. The zero Patch stands for the host's present lists.
	Catalog(ctx context.Context, p Patch, changes []model.PackageChange) (Catalog, error)
	// Builds returns the origin of each installed package, as far as it is known.
	Builds(ctx context.Context) patch.Builds
	// Versions returns the installed versions.
	Versions(ctx context.Context) (Versions, error)
	// KeptBack names the frozen changes that an installation would not make now.
	KeptBack(ctx context.Context, p Patch, installed Versions, changes []model.PackageChange) ([]string, error)
	// Compare orders two versions. A patch moves to the higher one.
	Compare(a, b string) int
	// StateFiles returns patterns for the files whose timestamps change whenever the result of Pending may have changed.
	StateFiles() []string
}

// Unsupported is the error for a host whose package manager Theseus cannot use.
type Unsupported string

func (e Unsupported) Error() string { return string(e) }
func (Unsupported) Unwrap() error   { return errors.ErrUnsupported }

// StateKey changes whenever the results of Pending or Installed may have changed.
func StateKey(m Manager) string {
	return disk.FilesKey(append(m.StateFiles(), system.ConfigFile, WithheldFile)...)
}

// Versions holds the installed version of each package, under its name with and without ":architecture".
type Versions map[string]string

// Has reports whether a change has been made.
func (v Versions) Has(one model.PackageChange) bool {
	removed := v[one.Name] == "" && system.IsRemoval(one)
	return removed || cmp.Or(v[one.Name], Replaced) == one.To
}

// Installed returns the version of each installed package, by name:architecture.
func Installed(ctx context.Context, m Manager) (map[string]string, error) {
	all, err := m.Versions(ctx)
	maps.DeleteFunc(all, func(name, _ string) bool { return !strings.Contains(name, ":") })
	return all, err
}

// CheckLocks returns an error if a process has locked one of the files. The error names the process.
func CheckLocks(program string, paths ...string) error {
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

// PathSet returns the set of paths in a list. It also adds each path with the prefix /usr, because with a
// merged /usr a package may list /usr/lib/x as /lib/x.
func PathSet(list string) map[string]bool {
	paths := map[string]bool{}
	for line := range strings.Lines(list) {
		path := strings.TrimSuffix(line, "\n")
		paths[path], paths["/usr"+path] = true, true
	}
	return paths
}

// Distribution returns the name and release of the operating system, or "".
func Distribution() string { return OSRelease("PRETTY_NAME") }

// OSRelease returns a field of /etc/os-release, or "".
func OSRelease(field string) string { return disk.LastSetting("/etc/os-release", field+"=") }
