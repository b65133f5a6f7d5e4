// Package setup makes this host a member under systemd: it writes the configuration, installs what
// the deb would if that is missing, and starts the unit. It never replaces a file or a setting.
//
// It also has the commands for logins and users.
package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus"
	"github.com/theseusd/theseus/host/disk"
	hostself "github.com/theseusd/theseus/host/self"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

const (
	unit       = "theseusd.service"
	unitDir    = "/etc/systemd/system/"
	rootDaemon = hostself.HelperLink // the root-owned binary: the member's binary starts as a copy of it, and it runs as the root helper

	// daemonFile is the target of the link rootDaemon. SELinux lets systemd start a program unconfined from
	// /usr/libexec, and not from /usr/lib.
	daemonFile = "/usr/libexec/theseus/theseusd"
)

// Daemon returns the path of the theseusd that belongs to this program: the one beside it, or the
// one of the deb or rpm.
func Daemon() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	beside := filepath.Join(filepath.Dir(self), "theseusd")
	for _, path := range []string{beside, rootDaemon} {
		if disk.Exists(path) {
			return path, nil
		}
	}
	return "", model.Problemf(model.NotFound, "there is no theseusd at %s or %s: install both programs", beside, rootDaemon)
}

// CheckHost returns an error unless this process can set up the host.
func CheckHost() error {
	if os.Geteuid() != 0 {
		return model.Problemf(model.Forbidden, "setup installs a systemd unit: run it as root")
	}
	if !disk.Exists("/run/systemd/system") {
		return model.Problemf(model.Refused, "this host does not run systemd: start theseusd under your supervisor, as docs/install.md describes")
	}
	return nil
}

// run returns a program's output. Its error includes the output.
func run(ctx context.Context, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	raw, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	out := strings.TrimSpace(string(raw))
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return out, err
}

// create copies a file, unless the destination exists.
func create(path string, mode fs.FileMode, open func(string) (fs.File, error), from string) error {
	if disk.Exists(path) {
		return nil
	}
	source, err := open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	if err := tree.MakeDirs(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.Write(path, mode, func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
}

// installDaemon copies the root-owned binary below root, unless the host has one.
func installDaemon(root, from string) error {
	if disk.Exists(root + rootDaemon) {
		return nil
	}
	if err := create(root+daemonFile, 0o755, os.DirFS("/").Open, from[1:]); err != nil {
		return err
	}
	dir := filepath.Dir(root + rootDaemon)
	if err := tree.MakeDirs(dir); err != nil {
		return err
	}
	if err := os.Symlink(root+daemonFile, root+rootDaemon); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}

// Install installs both programs, the daemon's user and the units that systemd does not know yet.
func Install(ctx context.Context, daemon string) error {
	known := func(unit string) bool {
		_, err := run(ctx, "systemctl", "cat", unit)
		return err == nil
	}
	embedded := func(path string) error {
		return create(path, 0o644, theseus.HostFiles.Open, hostself.UnitSources[path])
	}
	if err := installDaemon("", daemon); err != nil {
		return err
	}
	if !disk.Exists("/usr/bin/theseus") { // the root helper runs the CLI for the recipes
		if err := create("/usr/local/bin/theseus", 0o755, os.DirFS("/").Open, "proc/self/exe"); err != nil {
			return err
		}
	}
	if !known(unit) {
		const users, dirs = "/etc/sysusers.d/theseus.conf", "/etc/tmpfiles.d/theseus.conf"
		err := errors.Join(embedded(users), embedded(dirs), embedded(unitDir+unit+".d/seed.conf"))
		if err == nil {
			_, err = run(ctx, "systemd-sysusers", users)
		}
		if err == nil {
			_, err = run(ctx, "systemd-tmpfiles", "--create", dirs)
		}
		if err == nil { // install the unit last, so that an interrupted installation is redone
			err = embedded(unitDir + unit)
		}
		if err != nil {
			return err
		}
	}
	for _, helper := range []string{"theseus-service-helper.service", "theseus-service-helper.socket"} {
		if known(helper) {
			continue
		}
		if err := embedded(unitDir + helper); err != nil {
			return err
		}
	}
	_, err := run(ctx, "systemctl", "daemon-reload")
	return err
}
