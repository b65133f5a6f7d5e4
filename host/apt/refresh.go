package apt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
)

// ListsDate returns the archive's date of the lists, because apt leaves no trace that tells a failed refresh from one
// without news. It prefers the security archive, since the main one changes only every few months.
func (Manager) ListsDate() time.Time {
	return pkgmgr.Later(disk.OldestFile(listsDir+"/*-security_*Release"), disk.OldestFile(listsDir+"/*Release"))
}

// WithoutHooks keeps a refresh of other lists than the host's from being announced to its programs.
const WithoutHooks = "#clear APT::Update::Post-Invoke;\n#clear APT::Update::Post-Invoke-Success;\n"

// UpdateLists runs `apt-get update`, and fails if any source does.
func UpdateLists(ctx context.Context, options ...string) error {
	_, err := pkgmgr.Run(ctx, "apt-get", append(options, "update", "--quiet", "-o", "APT::Update::Error-Mode=any")...)
	return err
}

// Refresh works on a copy of the lists, because another apt fails at once if it finds them locked.
func (a Manager) Refresh(ctx context.Context) error {
	p := pkgmgr.Patch{Dir: filepath.Dir(listsDir) + "/theseus-refresh"} // on the file system of the lists
	if err := os.RemoveAll(p.Dir); err != nil {
		return err
	}
	defer os.RemoveAll(p.Dir)
	before := pkgmgr.StateKey(a)
	if err := Configure(p, WithoutHooks); err != nil {
		return err
	}
	old, _ := filepath.Glob(listsDir + "/*_*")
	if len(old) > 0 {
		if _, err := pkgmgr.Run(ctx, "cp", append([]string{"--archive", "--reflink=auto", "-t", p.File("lists")}, old...)...); err != nil {
			return fmt.Errorf("copy apt's lists: %w", err)
		}
	}
	failure := UpdateLists(ctx, Options(p)...)
	if failure != nil {
		failure = pkgmgr.RefreshError(failure, "/etc/apt")
	}
	fresh, _ := filepath.Glob(p.File("lists/*_*"))
	switch {
	case failure != nil && (ctx.Err() != nil || len(fresh) == 0):
		return failure
	case len(fresh) == 0:
		return errors.New("apt has no sources: add one, or set `refresh: false` in " + system.ConfigFile)
	case a.CheckLocks() != nil || pkgmgr.StateKey(a) != before:
		return pkgmgr.ErrListsInUse
	}
	return errors.Join(failure, replaceLists(ctx, old, fresh)) // one broken source must not hide the updates of the others
}

// replaceLists moves the files in fresh to apt's lists, and removes the rest of old.
func replaceLists(ctx context.Context, old, fresh []string) error {
	if _, err := pkgmgr.Run(ctx, "sync", fresh...); err != nil {
		return err
	}
	if err := os.MkdirAll(listsDir, 0o755); err != nil {
		return err
	}
	lock, err := os.OpenFile(listsDir+"/lock", os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	defer lock.Close()
	if unix.FcntlFlock(lock.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}) != nil {
		return pkgmgr.ErrListsInUse
	}
	for _, file := range old {
		if !disk.Exists(filepath.Join(filepath.Dir(fresh[0]), filepath.Base(file))) {
			os.Remove(file) // apt ignores a list without a source
		}
	}
	// The Release files go last, so that apt's next refresh repairs an interrupted move.
	slices.SortStableFunc(fresh, func(a, b string) int { return strings.Count(a, "Release") - strings.Count(b, "Release") })
	_, err = pkgmgr.Run(context.WithoutCancel(ctx), "mv", append([]string{"--force", "-t", listsDir}, fresh...)...)
	return err
}
