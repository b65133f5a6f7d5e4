package patch

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
)

// brokenManager is the host's package manager with a broken database and no updates.
type brokenManager struct {
	pkgmgr.Manager
	lock error
}

var errBroken = errors.New("a package is half-configured")

func (m brokenManager) CheckLocks() error         { return m.lock }
func (brokenManager) Check(context.Context) error { return errBroken }

func (brokenManager) Pending(context.Context, system.Config) (pkgmgr.Updates, error) {
	return pkgmgr.Updates{}, nil
}

func TestPendingUpdates_NotCachedDuringLock(t *testing.T) {
	if _, err := exec.LookPath("dpkg-query"); err != nil {
		t.Skip("needs dpkg")
	}
	c := system.Config{PackageManager: "apt"}
	if _, _, err := pendingUpdates(t.Context(), brokenManager{installer.Manager(c), errors.New("the lock is held")}, c); err != nil {
		t.Fatalf("during the lock: %v", err)
	}
	if _, _, err := pendingUpdates(t.Context(), brokenManager{installer.Manager(c), nil}, c); !errors.Is(err, errBroken) {
		t.Errorf("after the lock: got %v, want %v", err, errBroken)
	}
}

func TestPendingUpdates_NamesUnfinished(t *testing.T) {
	needs.Program(t, "dpkg-query")
	c := system.Config{PackageManager: "apt"}
	for _, lock := range []error{nil, errors.New("the lock is held")} {
		if _, updates, _ := pendingUpdates(t.Context(), brokenManager{installer.Manager(c), lock}, c); updates.Unfinished != errBroken.Error() {
			t.Errorf("lock %v: got %+v", lock, updates)
		}
	}
}

// slowManager is a package manager that blocks in listing its updates until the test releases it.
type slowManager struct {
	brokenManager
	release chan struct{}
}

func (m slowManager) Check(context.Context) error {
	<-m.release
	return errBroken
}

func TestPendingUpdates_KeepsCallersDeadline(t *testing.T) {
	c := system.Config{PackageManager: "apt"}
	m := slowManager{brokenManager{installer.Manager(c), nil}, make(chan struct{})}
	defer close(m.release)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := pendingUpdates(ctx, m, c); !errors.Is(err, errStillListing) {
		t.Errorf("got %v, want %v", err, errStillListing)
	}
}

// excludingManager has one update, which any exclusion leaves out.
type excludingManager struct{ brokenManager }

func (excludingManager) Check(context.Context) error { return nil }

func (excludingManager) Pending(_ context.Context, c system.Config) (pkgmgr.Updates, error) {
	return pkgmgr.Updates{Packages: []model.PackageChange{{Name: "kv", LeftOut: strings.Join(c.Exclude, "")}}}, nil
}

func TestPendingUpdates_NotCachedAcrossSettings(t *testing.T) {
	needs.Program(t, "dpkg-query")
	for _, exclude := range []string{"kv", "k*"} {
		c := system.Config{PackageManager: "apt", Exclude: []string{exclude}}
		_, updates, err := pendingUpdates(t.Context(), excludingManager{brokenManager{installer.Manager(c), nil}}, c)
		if err != nil || updates.Packages[0].LeftOut != exclude {
			t.Errorf("exclude %s: got %+v, %v", exclude, updates, err)
		}
	}
}
