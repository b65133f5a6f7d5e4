package patch

import (
	"context"
	"errors"
	"os/exec"
	"testing"

	"github.com/theseusd/theseus/internal/host/system"
)

// brokenManager is the host's package manager with a broken database and no updates.
type brokenManager struct {
	system.Manager
	lock error
}

var errBroken = errors.New("a package is half-configured")

func (m brokenManager) CheckLocks() error         { return m.lock }
func (brokenManager) Check(context.Context) error { return errBroken }

func (brokenManager) Pending(context.Context, system.Config) (system.Updates, error) {
	return system.Updates{}, nil
}

func TestPendingUpdates_NotCachedDuringLock(t *testing.T) {
	if _, err := exec.LookPath("dpkg-query"); err != nil {
		t.Skip("needs dpkg")
	}
	c := system.Config{PackageManager: "apt"}
	if _, _, err := pendingUpdates(t.Context(), brokenManager{c.Manager(), errors.New("the lock is held")}, c); err != nil {
		t.Fatalf("during the lock: %v", err)
	}
	if _, _, err := pendingUpdates(t.Context(), brokenManager{c.Manager(), nil}, c); !errors.Is(err, errBroken) {
		t.Errorf("after the lock: got %v, want %v", err, errBroken)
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
	m := slowManager{brokenManager{c.Manager(), nil}, make(chan struct{})}
	defer close(m.release)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := pendingUpdates(ctx, m, c); !errors.Is(err, errStillListing) {
		t.Errorf("got %v, want %v", err, errStillListing)
	}
}
