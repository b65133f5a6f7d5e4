package system

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
)

const refreshFile = PatchDir + "/refresh.json"

// ListsAge is how old a host's package lists may be if it is to count as current. They are refreshed daily.
const ListsAge = 48 * time.Hour

// Refreshes records Theseus's own refreshes of the package lists.
type Refreshes struct {
	Succeeded time.Time `json:",omitzero"`
	Failed    time.Time `json:",omitzero"` // a success clears Failed and Error
	Error     string    `json:",omitempty"`
}

// LastRefreshes returns the host's record. One that is damaged, or dated by a clock that was ahead, counts as empty.
func LastRefreshes() (r Refreshes) {
	if json.Unmarshal([]byte(readText(refreshFile)), &r) != nil || later(r.Succeeded, r.Failed).After(time.Now()) {
		return Refreshes{}
	}
	return r
}

func (r Refreshes) save() error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return durable.WriteBytes(refreshFile, 0o644, text)
}

// Due reports whether the host's own time of day has come since the last success. A failure is retried after an hour.
func (r Refreshes) Due(now time.Time) bool {
	name, _ := os.Hostname() // it tells clones with one machine ID apart
	offset := time.Duration(crc32.ChecksumIEEE([]byte(readText("/etc/machine-id")+name))%(24*60)) * time.Minute
	slot := now.Add(-offset).Truncate(24 * time.Hour).Add(offset)
	if !r.Failed.IsZero() {
		return now.Sub(r.Failed) >= time.Hour
	}
	return r.Succeeded.Before(slot)
}

var errListsInUse = errors.New("the package lists are in use")

// RefreshLists refreshes the package lists, and records the success or failure.
func RefreshLists(ctx context.Context, m Manager) error { return noteRefresh(ctx, m.refresh(ctx)) }

// noteRefresh records the result of a refresh. One that is canceled or gives way stays due.
func noteRefresh(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return Refreshes{Succeeded: time.Now()}.save()
	case errors.Is(err, errListsInUse), errors.Is(ctx.Err(), context.Canceled):
		return nil
	}
	return Refreshes{Succeeded: LastRefreshes().Succeeded, Failed: time.Now(), Error: err.Error()}.save()
}

// ListsRefreshed returns the last time at which the package lists are known to have been current, or the zero time.
func ListsRefreshed(m Manager) time.Time {
	return later(LastRefreshes().Succeeded, m.listsDate()).UTC()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// oldestFile returns the earliest modification time of the files that match a pattern, unless that is in the future.
func oldestFile(pattern string) (at time.Time) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		if info, err := os.Lstat(file); err == nil && info.ModTime().Before(time.Now()) && (at.IsZero() || info.ModTime().Before(at)) {
			at = info.ModTime()
		}
	}
	return at
}

// listsDate returns the archive's date of the lists, because apt leaves no trace that tells a failed refresh from one
// without news. It prefers the security archive, since the main one changes only every few months.
func (apt) listsDate() time.Time {
	return later(oldestFile(aptLists+"/*-security_*Release"), oldestFile(aptLists+"/*Release"))
}

// listsDate relies on dnf, which touches a repository's primary file when it finds it current.
func (dnf) listsDate() time.Time { return oldestFile(dnfCache + "/*/repodata/*primary.xml*") }

// refresh works in dnf's own cache. Another dnf waits for that, and does not fail.
func (dnf) refresh(ctx context.Context) error {
	_, err := run(ctx, "dnf", "--quiet", "--assumeno", "--setopt=cachedir="+dnfCache, "--setopt=*.skip_if_unavailable=0",
		"makecache", "--refresh")
	if err != nil {
		return refreshError(err, "/etc/yum.repos.d")
	}
	return nil
}

// withoutHooks keeps a refresh of other lists than the host's from being announced to its programs.
const withoutHooks = "#clear APT::Update::Post-Invoke;\n#clear APT::Update::Post-Invoke-Success;\n"

func updateLists(ctx context.Context, options ...string) error {
	_, err := run(ctx, "apt-get", append(options, "update", "--quiet", "-o", "APT::Update::Error-Mode=any")...)
	return err
}

// refresh works on a copy of the lists, because another apt fails at once if it finds them locked.
func (a apt) refresh(ctx context.Context) error {
	p := Patch{Dir: filepath.Dir(aptLists) + "/theseus-refresh"} // on the file system of the lists
	if err := os.RemoveAll(p.Dir); err != nil {
		return err
	}
	defer os.RemoveAll(p.Dir)
	before := StateKey(a)
	if err := p.configureApt(withoutHooks); err != nil {
		return err
	}
	old, _ := filepath.Glob(aptLists + "/*_*")
	if len(old) > 0 {
		if _, err := run(ctx, "cp", append([]string{"--archive", "--reflink=auto", "-t", p.file("lists")}, old...)...); err != nil {
			return fmt.Errorf("copy apt's lists: %w", err)
		}
	}
	failure := updateLists(ctx, p.aptOptions()...)
	if failure != nil {
		failure = refreshError(failure, "/etc/apt")
	}
	fresh, _ := filepath.Glob(p.file("lists/*_*"))
	switch {
	case failure != nil && (ctx.Err() != nil || len(fresh) == 0):
		return failure
	case len(fresh) == 0:
		return errors.New("apt has no sources: add one, or set `refresh: false` in " + ConfigFile)
	case a.CheckLocks() != nil || StateKey(a) != before:
		return errListsInUse
	}
	return errors.Join(failure, replaceLists(ctx, old, fresh)) // one broken source must not hide the updates of the others
}

// replaceLists moves the files in fresh to apt's lists, and removes the rest of old.
func replaceLists(ctx context.Context, old, fresh []string) error {
	if _, err := run(ctx, "sync", fresh...); err != nil {
		return err
	}
	if err := os.MkdirAll(aptLists, 0o755); err != nil {
		return err
	}
	lock, err := os.OpenFile(aptLists+"/lock", os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	defer lock.Close()
	if unix.FcntlFlock(lock.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}) != nil {
		return errListsInUse
	}
	for _, file := range old {
		if !exists(filepath.Join(filepath.Dir(fresh[0]), filepath.Base(file))) {
			os.Remove(file) // apt ignores a list without a source
		}
	}
	// The Release files go last, so that apt's next refresh repairs an interrupted move.
	slices.SortStableFunc(fresh, func(a, b string) int { return strings.Count(a, "Release") - strings.Count(b, "Release") })
	_, err = run(context.WithoutCancel(ctx), "mv", append([]string{"--force", "-t", aptLists}, fresh...)...)
	return err
}
