package installer

import (
	"context"
	_ "embed"
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
)

// A shield keeps units running during an installation: systemd refuses their stop and restart. Only installUnit raises it, and
// lifts it however it ends. The drop-ins are in /run, so that none survives a power cut.

var (
	//go:embed shield.sh
	shieldScript []byte
	//go:embed systemctl.sh
	systemctlScript []byte
)

// The files of a shield, in the directory of its patch.
const (
	wantedFile   = "shield/wanted"    // the units to shield, one on each line
	raisedFile   = "shield/raised"    // exists if the last attempt had a shield
	refusedFile  = "shield/refused"   // the units whose stop a shield has refused in the last attempt, one on each line
	postponedDir = "shield/postponed" // has a file for each unit that a script wanted to stop or restart
)

// raiseLines and liftLine surround the package manager in installScript. The commands of host.yaml meet no shield.
const (
	raiseLines = `if [ -s ` + wantedFile + ` ]; then
	: >` + raisedFile + ` && sync shield && sh shield.sh raise || finish "the shield of the running services"
	export PATH="$PWD/shield/bin:$PATH" APT_CONFIG="$PWD/shield/apt.conf"
fi`
	liftLine = `[ ! -e ` + raisedFile + ` ] || { sh shield.sh lift; PATH=` + pkgmgr.SearchPath + `; unset APT_CONFIG; }`
)

// Shield sets the units for the next attempt of an installation. Without units, it also lifts the present shield.
func Shield(ctx context.Context, p pkgmgr.Patch, units []string) error {
	if len(units) == 0 {
		if err := os.RemoveAll(p.File(wantedFile)); err != nil {
			return err
		}
		return unit.Unshield(ctx)
	}
	for _, dir := range []string{"shield/bin", postponedDir} {
		if err := tree.MakeDirs(p.File(dir)); err != nil {
			return err
		}
	}
	if err := durable.WriteBytes(p.File("shield.sh"), 0o600, shieldScript); err != nil {
		return err
	}
	if err := durable.WriteBytes(p.File("shield/bin/systemctl"), 0o755, systemctlScript); err != nil {
		return err
	}
	return durable.WriteBytes(p.File(wantedFile), 0o644, []byte(strings.Join(units, "\n")))
}

// failedUnderShield reports whether the shield may be the cause of a failed installation. A script can hide systemd's refusal.
func failedUnderShield(p pkgmgr.Patch) bool {
	step := strings.TrimSpace(disk.ReadText(p.File("result")))
	return step != "" && step != afterStep && disk.Exists(p.File(raisedFile)) && pkgmgr.CheckFree(p.Dir, repeatRoom, "") == nil
}

// repeatRoom is the free space below which a failure is taken for the disk's. Another attempt would use up the undo's reserve.
const repeatRoom = 16 << 20

// forgetShieldedFailure makes such a failure count as a first interruption, once the shield is no longer wanted.
func forgetShieldedFailure(p pkgmgr.Patch) error {
	if !failedUnderShield(p) || disk.Exists(p.File(wantedFile)) {
		return nil
	}
	if err := durable.Remove(p.File("attempt.2")); err != nil {
		return err
	}
	return durable.Remove(p.File("result"))
}

// Postponed returns the units whose restart the shield has put off.
func Postponed(p pkgmgr.Patch) (units []string, err error) {
	entries, err := os.ReadDir(p.File(postponedDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		units = append(units, e.Name())
	}
	return units, err
}

// SettlePostponed records that a unit has had its restart.
func SettlePostponed(p pkgmgr.Patch, name string) error {
	return durable.Remove(p.File(postponedDir + "/" + name))
}

// RefusedStops returns the units whose stop the shield has refused in the last attempt.
func RefusedStops(p pkgmgr.Patch) []string { return strings.Fields(disk.ReadText(p.File(refusedFile))) }
