package pkgmgr

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
)

// This file turns unattended-upgrades and dnf-automatic off. It only adds files of its own, so their updates cannot undo
// that, and removing the files restores the earlier state.

// TakeoverCommand takes a host over.
const TakeoverCommand = "sudo theseus host enable --take-over"

// TakeoverAptFile sorts after the numbered files. deploy/package/before-removal knows its name, and that of the drop-ins.
const TakeoverAptFile = "/etc/apt/apt.conf.d/zz-theseus-take-over"

const origin = "Written by `theseus host enable --take-over`, and removed by `theseus host disable`.\n"

// Without origins, a cron job that calls unattended-upgrade installs nothing either. Nobody would delete the daily downloads.
const aptSettings = "// " + origin + `APT::Periodic::Unattended-Upgrade "0";
APT::Periodic::Download-Upgradeable-Packages "0";
Unattended-Upgrade::InstallOnShutdown "false";
Unattended-Upgrade::Automatic-Reboot "false";
#clear Unattended-Upgrade::Origins-Pattern;
#clear Unattended-Upgrade::Allowed-Origins;
`

const dnfCondition = "# " + origin + "[Unit]\nConditionPathExists=!" + system.ConfigFile + "\n"

var dnfUnits = []string{"dnf-automatic", "dnf-automatic-install", "dnf5-automatic"}

// TakeoverDropIn returns the file that keeps a service of dnf-automatic from running.
func TakeoverDropIn(service string) string {
	return "/etc/systemd/system/" + service + ".service.d/theseus-take-over.conf"
}

// TakeOverApt turns unattended-upgrades off below root, also if it is installed only later.
func TakeOverApt(root string) error { return write(root+TakeoverAptFile, aptSettings) }

// TakeOverDnf does the same for dnf-automatic.
func TakeOverDnf(ctx context.Context, root string) error {
	for _, name := range dnfUnits {
		if err := write(root+TakeoverDropIn(name), dnfCondition); err != nil {
			return err
		}
	}
	return reload(ctx, root)
}

func write(file, text string) error {
	if err := tree.MakeDirs(filepath.Dir(file)); err != nil {
		return err
	}
	return durable.WriteBytes(file, 0o644, []byte(text))
}

func reload(ctx context.Context, root string) error {
	if root != "" || !disk.Exists("/run/systemd/system") {
		return nil
	}
	return unit.Reload(ctx)
}

// TakenOverSince returns when the host below root was last taken over, or the zero time. It needs no privileges.
func TakenOverSince(root string) time.Time {
	for _, file := range []string{TakeoverAptFile, TakeoverDropIn(dnfUnits[0])} {
		if info, err := os.Stat(root + file); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

// EndTakeover undoes TakeOverApt and TakeOverDnf.
func EndTakeover(ctx context.Context, root string) error {
	if err := durable.Remove(root + TakeoverAptFile); err != nil {
		return err
	}
	changed := false
	for _, name := range dnfUnits {
		file := root + TakeoverDropIn(name)
		if !disk.Exists(file) {
			continue
		}
		if err := durable.Remove(file); err != nil {
			return err
		}
		os.Remove(filepath.Dir(file)) // fails if it holds other drop-ins
		changed = true
	}
	if !changed {
		return nil
	}
	return reload(ctx, root)
}
