// Package installer chooses the host's package manager, and runs it on a frozen patch in a systemd unit.
package installer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// installUnit is the systemd unit in which the package manager runs, so that neither the caller's exit nor a
// timeout kills it.
const installUnit = "theseus-patch.service"

// The output of these two steps is for root alone. In the log, logDivider follows that of the first.
const (
	beforeStep = "the 'before' command of " + system.ConfigFile
	afterStep  = "the 'after' command of " + system.ConfigFile
	logDivider = "--- the installation begins ---"
)

// installScript is the shell script of an installation; %s stands for the lines from Manager.Script. It
// writes the name of the failed step, or "" on success, to the file "result".
const installScript = `(umask 077; : >>install.log)
exec >>install.log 2>&1
export PATH=` + pkgmgr.SearchPath + ` LC_ALL=C LANGUAGE= DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1
export APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none NEEDRESTART_SUSPEND=1
rm -f ` + raisedFile + ` ` + refusedFile + `
ended() { ` + liftLine + `; ` + undo.EndedScript + `; }
finish() { ended; echo "$1" >result.new && sync result.new && mv result.new result && sync .; exit; }
[ -e before.done ] || (cd / && sh "$OLDPWD/before.sh") || finish "` + beforeStep + `"
echo '` + logDivider + `'
touch before.done && sync .
` + undo.KeepScript + `
` + raiseLines + `
%s
ended
: >after.begun
(cd / && sh "$OLDPWD/after.sh") || finish "` + afterStep + `"
finish ""
`

// menuScript makes sure that GRUB's menu has the new kernel. update-grub does not sync, so a power cut may lose
// its work on a separate /boot, although dpkg has recorded the kernel as configured.
const menuScript = `
[ ! -e attempt.2 ] || update-grub || finish update-grub
sync -f /boot/grub`

// ErrRunning refuses a step that has to wait for the end of an installation.
var ErrRunning error = model.Problemf(model.Conflict,
	"the package manager of a patch is still running: see `systemctl status theseus-patch`")

// Running reports whether the package manager of any patch is running on the host below root.
func Running(ctx context.Context, root string) (bool, error) {
	if begun, _ := filepath.Glob(system.PatchDir + "/*/attempt.1"); root != "" || len(begun) == 0 {
		return false, nil
	}
	return unitRuns(ctx)
}

func unitRuns(ctx context.Context) (bool, error) {
	return unit.Unit{Name: installUnit, Timeout: time.Minute}.Busy(ctx)
}

// AwaitEnd waits for the end of a patch's running installation, so that a caller that polls learns of it at once.
func AwaitEnd(ctx context.Context, p pkgmgr.Patch, limit time.Duration) (ended bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !ended && sleep.For(ctx, 20*time.Millisecond) {
		if disk.Exists(p.File("result")) { // systemd is busy enough during an installation
			running, err := unitRuns(ctx)
			ended = err == nil && !running
		}
	}
	return ended
}

// Advance starts installing the frozen changes, and retries an interrupted installation once. It does not
// wait: call it repeatedly until the result is Done. Calls must not overlap.
func Advance(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange) (system.Progress, error) {
	if running, err := unitRuns(ctx); running || err != nil {
		return system.Progress{}, err
	}
	if err := forgetShieldedFailure(p); err != nil {
		return system.Progress{}, err
	}
	switch step, err := os.ReadFile(p.File("result")); {
	case err == nil:
		return outcome(ctx, p, strings.TrimSpace(string(step)), changes)
	case !errors.Is(err, fs.ErrNotExist):
		return system.Progress{}, err
	case disk.Exists(p.File("attempt.2")):
		return system.Progress{Done: true, Failure: "the installation was interrupted twice: see " + p.File("install.log") +
			", and finish it by hand, with `dpkg --configure -a` or `dnf remove --duplicates`"}, nil
	}
	if err := p.Manager.CheckLocks(); err != nil {
		return system.Progress{Waits: err.Error()}, nil
	}
	if owesCheck(p) {
		return system.Progress{Waits: "the updates must be checked again, because the package manager was in use"}, nil
	}
	if err := undo.CheckStillKept(p); err != nil {
		return system.Progress{Done: true, Failure: err.Error()}, nil
	}
	attempt := "attempt.1"
	if p.Begun() {
		attempt = "attempt.2"
	}
	if err := writeScripts(ctx, p, c, changes); errors.Is(err, undo.ErrJustLost) {
		return system.Progress{Waits: err.Error()}, nil
	} else if err != nil {
		return system.Progress{}, err
	}
	if err := durable.WriteBytes(p.File(attempt), 0o600, nil); err != nil {
		return system.Progress{}, err
	}
	ctx = context.WithoutCancel(ctx)
	failure := launch(ctx, p)
	if failure == nil {
		return system.Progress{}, nil
	}
	if running, err := unitRuns(ctx); running || err != nil || disk.Exists(p.File("result")) { // only systemd's answer was lost
		return system.Progress{}, err
	}
	return system.Progress{Done: true, Failure: "the installation could not be started: " + failure.Error()}, durable.Remove(p.File(attempt))
}

// writeScripts writes install.sh, and the files that it reads.
func writeScripts(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange) error {
	installed, err := p.Manager.Versions(ctx)
	if err != nil {
		return err
	}
	if err := p.NotePresent(installed, changes); err != nil {
		return err
	}
	if err := undo.ConfirmKept(ctx, p, c, installed); err != nil {
		return err
	}
	if err := undo.PlanRotation(p, installed, changes); err != nil {
		return err
	}
	c.RemoveOldKernels, err = apt.RemovesOldKernels(ctx, c)
	if err != nil {
		return err
	}
	lines, err := p.Manager.Script(p, c, p.Remaining(installed, changes))
	if err != nil {
		return err
	}
	if system.HasKernel(changes) && kernel.OnTrial() {
		lines += menuScript
	}
	for name, text := range map[string]string{"before.sh": c.Before, "after.sh": c.After, "install.sh": fmt.Sprintf(installScript, lines)} {
		if err := durable.WriteBytes(p.File(name), 0o600, []byte(text)); err != nil {
			return err
		}
	}
	return nil
}

// launch starts install.sh in installUnit.
func launch(ctx context.Context, p pkgmgr.Patch) error {
	if err := (unit.Unit{Name: installUnit, Timeout: time.Minute}).Vacate(ctx); err != nil {
		return err
	}
	// KillMode=process spares a daemon that a maintainer script has started outside systemd.
	args := []string{"--quiet", "--collect", "--unit=" + installUnit, "--description=Theseus installs updates",
		"--property=WorkingDirectory=" + p.Dir, "--property=KillMode=process", "/bin/sh", p.File("install.sh")}
	if disk.Exists(p.File(wantedFile)) { // for a script that is killed
		args = slices.Insert(args, 0, "--property=ExecStopPost=-/bin/sh shield.sh lift", "--property=TimeoutStopSec=infinity")
	}
	_, err := pkgmgr.Run(ctx, "systemd-run", append([]string{"--property=OOMPolicy=continue"}, args...)...)
	if err != nil && strings.Contains(err.Error(), "OOMPolicy") { // systemd before 243 lacks the setting, and always continues
		_, err = pkgmgr.Run(ctx, "systemd-run", args...)
	}
	return err
}

// outcome asks the package manager what the installation has changed. failedStep is the content of the file
// "result".
func outcome(ctx context.Context, p pkgmgr.Patch, failedStep string, changes []model.PackageChange) (system.Progress, error) {
	if failedStep == beforeStep || failedStep == afterStep {
		return system.Progress{Done: true, Failure: failedStep + " failed: root can read its output in " + p.File("install.log")}, nil
	}
	if failedStep != "" {
		log, err := os.ReadFile(p.File("install.log"))
		parts := strings.Split(string(log), logDivider)
		why := pkgmgr.QuoteCause(parts[len(parts)-1])
		failure := fmt.Sprintf("%s failed: %s (see %s)", failedStep, why, p.File("install.log"))
		return system.Progress{Done: true, Failure: failure, Shielded: failedUnderShield(p)}, err
	}
	if m := failedScriptlet.FindStringSubmatch(disk.ReadText(p.File("install.log"))); m != nil {
		failure := fmt.Sprintf("%s: remove the cause (see %s), and run `dnf reinstall %s`", m[0], p.File("install.log"), m[1])
		return system.Progress{Done: true, Failure: failure}, nil
	}
	versions, err := p.Manager.Versions(ctx)
	if err != nil {
		return system.Progress{}, err
	}
	for _, one := range p.Remaining(versions, changes) {
		if !system.IsNew(one) && !versions.Has(one) {
			failure := fmt.Sprintf("the package manager succeeded, but %s is not at version %s (see %s)", one.Name, one.To, p.File("install.log"))
			return system.Progress{Done: true, Failure: failure}, nil
		}
	}
	if p.IsUndo() { // it may have begun with a broken database
		if err := p.Manager.Check(ctx); err != nil {
			return system.Progress{Done: true, Failure: err.Error()}, ctx.Err()
		}
	}
	if err := durable.WriteBytes(p.File("succeeded"), 0o644, nil); err != nil {
		return system.Progress{}, err
	}
	return system.Progress{Done: true}, p.Tidy()
}

// failedScriptlet matches a failure to set a package up, after which dnf still exits with 0.
var failedScriptlet = lazyregexp.New(`Error in (?:POSTIN|POSTTRANS) scriptlet in rpm package (\S+)`)

// Manager returns the package manager that c names, or else the host's.
func Manager(c system.Config) pkgmgr.Manager {
	if dnf.Chosen(c) {
		return dnf.Manager{}
	}
	return apt.Manager{}
}

// OwesAfter reports whether the installation has ended before its after command.
func OwesAfter(p pkgmgr.Patch) bool { return !disk.Exists(p.File("after.begun")) }

// SettleAfter records that an undo has run the after command of a failed installation.
func SettleAfter(p pkgmgr.Patch) error { return durable.WriteBytes(p.File("after.begun"), 0o644, nil) }
