package patch

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// This file keeps the host's other updaters from the withheld versions.

// lastBars caches the state for which renewBars has last succeeded. Each status of the host calls it.
var lastBars struct {
	sync.Mutex
	key string
}

// renewBars brings the package manager's settings in line with the withheld versions and the installed packages.
func renewBars(ctx context.Context, c system.Config) error {
	lastBars.Lock()
	defer lastBars.Unlock()
	m := installer.Manager(c)
	key := pkgmgr.StateKey(m)
	if key == lastBars.key {
		return nil
	}
	lastBars.key = ""
	if err := writeBars(ctx, m); err != nil {
		return fmt.Errorf("keep other updaters from the withheld versions: %w", err)
	}
	if pkgmgr.StateKey(m) == key { // otherwise key describes the host without its bars
		lastBars.key = key
	}
	return nil
}

func writeBars(ctx context.Context, m pkgmgr.Manager) error {
	list, err := disk.ReadOptional[[]model.PackageVersion](pkgmgr.WithheldFile)
	if err != nil {
		return err
	}
	if len(list) == 0 {
		return removeBars()
	}
	builds := m.Builds(ctx)
	if len(builds) == 0 {
		return errors.New("the package database cannot be read: repair it")
	}
	if m == (dnf.Manager{}) {
		return dnf.SetBars(pkgmgr.BarsOf(list, builds))
	}
	return apt.SetBars(pkgmgr.BarsOf(list, builds))
}

func removeBars() error {
	if err := apt.SetBars(nil); err != nil {
		return err
	}
	return dnf.SetBars(nil)
}
