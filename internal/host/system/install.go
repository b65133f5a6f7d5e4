package system

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

// installUnit is the systemd unit in which the package manager runs, so that neither the caller's exit nor a
// timeout kills it.
const installUnit = "theseus-patch.service"

// Patch is the directory of one patch. It holds a copy of the package lists and the downloads,
// so that a later refresh cannot change what is installed.
type Patch struct {
	Dir     string
	Manager Manager
}

func (p Patch) file(name string) string { return filepath.Join(p.Dir, name) }

// The output of these two steps is for root alone. In the log, logDivider follows that of the first.
const (
	beforeStep = "the 'before' command of " + ConfigFile
	afterStep  = "the 'after' command of " + ConfigFile
	logDivider = "--- the installation begins ---"
)

// installScript is the shell script of an installation; %s stands for the lines from Manager.script. It
// writes the name of the failed step, or "" on success, to the file "result".
const installScript = `(umask 077; : >>install.log)
exec >>install.log 2>&1
export PATH=` + searchPath + ` LC_ALL=C LANGUAGE= DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1
export APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none NEEDRESTART_SUSPEND=1
ended() { ` + endedScript + `; }
finish() { ended; echo "$1" >result.new && sync result.new && mv result.new result && sync .; exit; }
[ -e before.done ] || (cd / && sh "$OLDPWD/before.sh") || finish "` + beforeStep + `"
echo '` + logDivider + `'
touch before.done && sync .
` + keepScript + `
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

// PatchDir holds the files of the host's patches.
const PatchDir = "/var/lib/theseus-patch"

// ErrInstalling refuses a step that has to wait for the end of an installation.
var ErrInstalling error = model.Problemf(model.Conflict,
	"the package manager of a patch is still running: see `systemctl status theseus-patch`")

// Installing reports whether the package manager of any patch is running on the host below root.
func Installing(ctx context.Context, root string) (bool, error) {
	if begun, _ := filepath.Glob(PatchDir + "/*/attempt.1"); root != "" || len(begun) == 0 {
		return false, nil
	}
	return unitRuns(ctx)
}

func unitRuns(ctx context.Context) (bool, error) {
	now, err := unit.Unit{Name: installUnit, Timeout: time.Minute}.State(ctx)
	return now.Active || now.Changing && now.File != "", err
}

// Progress is the state of an installation.
type Progress struct {
	Done    bool   `json:"done,omitempty"`
	Failure string `json:"failure,omitempty"` // only if Done
	Waits   string `json:"waits,omitempty"`   // why the installation has not begun
}

// Begun reports whether Install has started the package manager.
func (p Patch) Begun() bool { return exists(p.file("attempt.1")) }

// Install starts installing the frozen changes, and retries an interrupted installation once. It does not
// wait: call it repeatedly until the result is Done. Calls must not overlap.
func (p Patch) Install(ctx context.Context, c Config, changes []model.PackageChange) (Progress, error) {
	if running, err := unitRuns(ctx); running || err != nil {
		return Progress{}, err
	}
	switch step, err := os.ReadFile(p.file("result")); {
	case err == nil:
		return p.outcome(ctx, strings.TrimSpace(string(step)), changes)
	case !errors.Is(err, fs.ErrNotExist):
		return Progress{}, err
	case exists(p.file("attempt.2")):
		return Progress{Done: true, Failure: "the installation was interrupted twice: see " + p.file("install.log") + ", and finish it by hand, with `dpkg --configure -a` or `dnf remove --duplicates`"}, nil
	}
	if err := p.Manager.CheckLocks(); err != nil {
		return Progress{Waits: err.Error()}, nil
	}
	if p.owesCheck() {
		return Progress{Waits: "the updates must be checked again, because the package manager was in use"}, nil
	}
	if err := p.checkStillKept(); err != nil {
		return Progress{Done: true, Failure: err.Error()}, nil
	}
	attempt := "attempt.1"
	if p.Begun() {
		attempt = "attempt.2"
	}
	if err := p.writeScripts(ctx, c, changes); err != nil {
		return Progress{}, err
	}
	if err := durable.WriteBytes(p.file(attempt), 0o600, nil); err != nil {
		return Progress{}, err
	}
	ctx = context.WithoutCancel(ctx)
	failure := p.launch(ctx)
	if failure == nil {
		return Progress{}, nil
	}
	if running, err := unitRuns(ctx); running || err != nil || exists(p.file("result")) { // only systemd's answer was lost
		return Progress{}, err
	}
	return Progress{Done: true, Failure: "the installation could not be started: " + failure.Error()}, durable.Remove(p.file(attempt))
}

// writeScripts writes install.sh, and the files that it reads.
func (p Patch) writeScripts(ctx context.Context, c Config, changes []model.PackageChange) error {
	installed, err := p.Manager.versions(ctx)
	if err != nil {
		return err
	}
	if err := p.notePresent(installed, changes); err != nil {
		return err
	}
	if err := p.confirmKept(ctx, c, installed); err != nil {
		return err
	}
	lines, err := p.Manager.script(p, c, p.remaining(installed, changes))
	if err != nil {
		return err
	}
	if HasKernel(changes) && currentKernels("").trial.Fallback != "" {
		lines += menuScript
	}
	for name, text := range map[string]string{"before.sh": c.Before, "after.sh": c.After, "install.sh": fmt.Sprintf(installScript, lines)} {
		if err := durable.WriteBytes(p.file(name), 0o600, []byte(text)); err != nil {
			return err
		}
	}
	return nil
}

// launch starts install.sh in installUnit.
func (p Patch) launch(ctx context.Context) error {
	if err := (unit.Unit{Name: installUnit, Timeout: time.Minute}).Vacate(ctx); err != nil {
		return err
	}
	// KillMode=process spares a daemon that a maintainer script has started outside systemd.
	args := []string{"--quiet", "--collect", "--unit=" + installUnit, "--description=Theseus installs updates",
		"--property=WorkingDirectory=" + p.Dir, "--property=KillMode=process", "/bin/sh", p.file("install.sh")}
	_, err := run(ctx, "systemd-run", append([]string{"--property=OOMPolicy=continue"}, args...)...)
	if err != nil && strings.Contains(err.Error(), "OOMPolicy") { // systemd before 243 lacks the setting, and always continues
		_, err = run(ctx, "systemd-run", args...)
	}
	return err
}

// outcome asks the package manager what the installation has changed. failedStep is the content of the file
// "result".
func (p Patch) outcome(ctx context.Context, failedStep string, changes []model.PackageChange) (Progress, error) {
	if failedStep == beforeStep || failedStep == afterStep {
		return Progress{Done: true, Failure: failedStep + " failed: root can read its output in " + p.file("install.log")}, nil
	}
	if failedStep != "" {
		log, err := os.ReadFile(p.file("install.log"))
		parts := strings.Split(string(log), logDivider)
		why := quoteCause(parts[len(parts)-1])
		return Progress{Done: true, Failure: fmt.Sprintf("%s failed: %s (see %s)", failedStep, why, p.file("install.log"))}, err
	}
	if m := failedScriptlet.FindStringSubmatch(readText(p.file("install.log"))); m != nil {
		failure := fmt.Sprintf("%s: remove the cause (see %s), and run `dnf reinstall %s`", m[0], p.file("install.log"), m[1])
		return Progress{Done: true, Failure: failure}, nil
	}
	versions, err := p.Manager.versions(ctx)
	if err != nil {
		return Progress{}, err
	}
	for _, one := range p.remaining(versions, changes) {
		if !isNew(one) && !versions.has(one) {
			failure := fmt.Sprintf("the package manager succeeded, but %s is not at version %s (see %s)", one.Name, one.To, p.file("install.log"))
			return Progress{Done: true, Failure: failure}, nil
		}
	}
	if p.IsUndo() { // it may have begun with a broken database
		if err := p.Manager.Check(ctx); err != nil {
			return Progress{Done: true, Failure: err.Error()}, ctx.Err()
		}
	}
	if err := durable.WriteBytes(p.file("succeeded"), 0o644, nil); err != nil {
		return Progress{}, err
	}
	return Progress{Done: true}, p.Tidy()
}

// Tidy removes the lists and the downloads.
func (p Patch) Tidy() (err error) {
	for _, name := range []string{"debs", "repository", "lists", "pkgcache.bin", "srcpkgcache.bin"} {
		err = errors.Join(err, os.RemoveAll(p.file(name)))
	}
	return err
}

// Succeeded reports whether the installation has finished without an error.
func (p Patch) Succeeded() bool { return exists(p.file("succeeded")) }
