package self

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
)

// FinishCommand is the command of theseusd that calls Finish.
const FinishCommand = "finish-self-upgrade"

// The installation has its own unit, because it restarts the helper. Unlike a patch's unit it is a file, and is enabled:
// after a power cut it needs neither the member nor the installed helper.
const (
	unitName = "theseus-self-upgrade.service"
	wantsDir = unitDir + "multi-user.target.wants/"
	unitText = `# Written by the root helper of Theseus, and removed when the installation has ended.
[Unit]
Description=Theseus replaces its root helper, CLI and units
ConditionPathExists=` + WorkDir + "/" + oldHelper + `
StartLimitIntervalSec=1h
StartLimitBurst=5

[Service]
ExecStart=` + WorkDir + "/" + oldHelper + " " + FinishCommand + `
Environment=DEBIAN_FRONTEND=noninteractive
Restart=on-failure
RestartSec=10s
# A shutdown lets the package manager finish.
KillMode=mixed
TimeoutStopSec=5min
`
)

// systemctlLimit allows for a helper that finishes a switch before it stops.
const systemctlLimit = 16 * time.Minute

func systemctl(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, systemctlLimit)
	defer cancel()
	return pkgmgr.Run(ctx, "systemctl", args...)
}

// checkUnitIdle returns errBusy if the unit runs, or waits to be started.
func checkUnitIdle(ctx context.Context) error {
	out, err := systemctl(ctx, "show", "--property=ActiveState,Job", unitName)
	if err != nil {
		return err
	}
	for line := range strings.FieldsSeq(out) {
		switch line {
		case "ActiveState=inactive", "ActiveState=failed", "Job=", "Job=0":
		default:
			return errBusy
		}
	}
	return nil
}

func (h Helper) startUnit(ctx context.Context) error {
	if err := tree.MakeDirs(h.Root + wantsDir); err != nil {
		return err
	}
	if err := durable.WriteBytes(h.Root+unitDir+unitName, 0o644, []byte(unitText)); err != nil {
		return err
	}
	if err := os.Symlink(unitDir+unitName, h.Root+wantsDir+unitName); err != nil {
		return err
	}
	if err := durable.SyncDir(h.Root + wantsDir); err != nil { // `systemctl enable` would not sync the link
		return err
	}
	if _, err := systemctl(ctx, "daemon-reload"); err != nil {
		return err
	}
	systemctl(ctx, "reset-failed", unitName) // resets the count of starts; fails if the unit is not loaded
	_, err := systemctl(ctx, "start", unitName)
	return err
}

func (h Helper) removeUnit(ctx context.Context) error {
	if err := durable.Remove(h.Root + wantsDir + unitName); err != nil {
		return err
	}
	if !disk.Exists(h.Root + unitDir + unitName) {
		return nil
	}
	if err := durable.Remove(h.Root + unitDir + unitName); err != nil {
		return err
	}
	_, err := systemctl(ctx, "daemon-reload")
	return err
}
