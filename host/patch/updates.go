package patch

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// addUpdates adds the installed packages, their updates and the package manager's warnings to s. It fails only if ctx ends.
func addUpdates(ctx context.Context, s *model.HostStatus, c system.Config) error {
	s.Distribution = pkgmgr.Distribution()
	installed, updates, err := pendingUpdates(ctx, installer.Manager(c), c)
	s.Installed = installed
	s.Packages = updates.Packages
	s.Fixes = pkgmgr.KnownCVEs(s.Packages)
	if at := pkgmgr.ListsRefreshed(installer.Manager(c)); !at.IsZero() {
		s.Refreshed = at.Format(time.RFC3339)
	}
	// Without a daily refresh, nothing may ever clear a failure. It counts until the lists from before it are too old anyway.
	daily := s.Enabled && !c.NoRefresh
	if last := pkgmgr.LastRefreshes(); daily || time.Since(last.Failed) < system.ListsAge {
		s.RefreshError = last.Error
	}
	stopped := pkgmgr.Stopped(updates.Archives, time.Now())
	s.OldArchive = stopped != ""
	s.SecurityUnknown = cmp.Or(stopped, updates.SecurityUnknown)
	s.Builds = updates.Builds
	s.Unfinished = updates.Unfinished
	s.Unknown = host.ErrorText(err)
	if ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	for _, p := range s.Packages {
		switch {
		case p.LeftOut == "" && p.Security:
			s.Updates++
			s.SecurityUpdates++
		case p.LeftOut == "":
			s.Updates++
		case p.Security:
			s.HeldSecurityUpdates++
		}
	}
	s.Warnings = append(s.Warnings, installer.Manager(c).Warnings(ctx)...)
	s.Warnings = append(s.Warnings, apt.PatchWarnings(ctx, installer.Manager(c), c)...)
	s.Warnings = append(s.Warnings, kernel.Warnings("")...)
	return nil
}

// lastPending caches the installed packages and their updates, because the package manager needs a second or
// more to list them.
var lastPending struct {
	sync.Mutex
	key       string
	config    system.Config
	installed map[string]string
	updates   pkgmgr.Updates
}

// pendingUpdates returns the installed packages and their pending updates. It returns the packages even if the
// updates cannot be listed.
func pendingUpdates(ctx context.Context, m pkgmgr.Manager, c system.Config) (map[string]string, pkgmgr.Updates, error) {
	var installed map[string]string
	var updates pkgmgr.Updates
	done := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Minute) // a late result is still cached for the next caller
		defer cancel()
		var err error
		installed, updates, err = listUpdates(ctx, m, c)
		done <- err
	}()
	select {
	case err := <-done:
		return installed, updates, err
	case <-ctx.Done():
		return nil, pkgmgr.Updates{}, errStillListing
	}
}

var errStillListing = errors.New("the package manager is still listing the updates: try again")

func listUpdates(ctx context.Context, m pkgmgr.Manager, c system.Config) (installed map[string]string, updates pkgmgr.Updates, err error) {
	lastPending.Lock()
	defer lastPending.Unlock()
	key := pkgmgr.StateKey(m)
	// c may be older than the file in the key, because this call may have waited for the lock.
	if key == lastPending.key && key != "" && reflect.DeepEqual(c, lastPending.config) {
		return lastPending.installed, lastPending.updates, nil
	}
	if installed, err = pkgmgr.Installed(ctx, m); err != nil {
		return nil, pkgmgr.Updates{}, err
	}
	idle := m.CheckLocks() == nil // a running package manager leaves packages half installed for a moment
	broken := m.Check(ctx)
	if errors.Is(broken, errors.ErrUnsupported) {
		return installed, pkgmgr.Updates{}, broken
	}
	checked := pkgmgr.Updates{Unfinished: host.ErrorText(broken)}
	if idle && broken != nil {
		return installed, checked, broken
	}
	if updates, err = m.Pending(ctx, c); err != nil {
		return installed, checked, err
	}
	updates.Unfinished = checked.Unfinished
	if idle { // cache only a result from an idle package manager, so that the next call otherwise checks the database again
		lastPending.key, lastPending.installed, lastPending.updates = key, installed, updates
		lastPending.config = c
	}
	return installed, updates, nil
}
