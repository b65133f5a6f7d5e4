package patch

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/attempt"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

// RebootCommandLimit is the timeout of the reboot command. It does not cover the reboot itself.
const RebootCommandLimit = 2 * time.Minute

// Reboot implements host.System.
func (l Local) Reboot(ctx context.Context, boot string) (host.Result, error) {
	c, err := l.hostConfig()
	if err != nil {
		return host.Result{}, err
	}
	command, err := l.rebootCommand(c)
	if err != nil || system.CurrentBoot(l.Root).ID != boot || l.shuttingDown(ctx) {
		return host.Result{}, err
	}
	if installing, err := installer.Running(ctx, l.Root); err != nil || installing {
		return host.Result{}, cmp.Or(err, installer.ErrRunning)
	}
	if err := attempt.CheckIdle(ctx, l.Root); err != nil {
		return host.Result{}, err
	}
	if l.Root == "" {
		if err := checkUndisturbed(ctx, c); err != nil {
			return host.Result{}, model.Problemf(model.Conflict, "%v", err)
		}
		if err := noteAwake(ctx, c, boot); err != nil {
			return host.Result{}, err
		}
		renewShutdownWatcher(ctx)
	}
	ctx = context.WithoutCancel(ctx) // the shutdown also stops the root helper, which must not cancel the command
	o := shell.Run(ctx, command)
	if l.shuttingDown(ctx) { // the shutdown may have killed the command
		return host.Result{}, nil
	}
	return host.Result{Failure: o.Failure}, nil
}

// rebootCommand returns the command in host.yaml, or "systemctl reboot". A member with a service-root gets no
// default, because it manages only one directory and must not reboot the real host.
func (l Local) rebootCommand(c system.Config) (shell.Command, error) {
	root := l.Root
	command := shell.Command{Name: "the reboot command of " + system.ConfigFile, Line: c.Reboot, Env: shell.Env{"THESEUS_ROOT=" + root}, Timeout: RebootCommandLimit}
	switch {
	case system.CurrentBoot(root).ID == "":
		return shell.Command{}, host.Refused("%s/proc/sys/kernel/random/boot_id cannot be read, so a reboot could not be verified", root)
	case c.Reboot == "" && root != "":
		return shell.Command{}, host.Refused("a member with a service-root reboots only with the reboot command of %s", root+system.ConfigFile)
	case c.Reboot == "":
		command.Name, command.Line = "`systemctl reboot`", "systemctl reboot"
	}
	return command, nil
}

func (l Local) shuttingDown(ctx context.Context) bool {
	if l.Root != "" {
		return false
	}
	now, _ := unit.Unit{Name: "shutdown.target", Timeout: records.SystemdLimit}.State(ctx) // the caller then reports the command's result
	return now.HostStops
}

// checkUndisturbed returns an error if a reboot would interrupt an inhibitor or the package manager.
func checkUndisturbed(ctx context.Context, c system.Config) error {
	if err := kernel.CheckInhibitors(ctx); err != nil {
		return err
	}
	return installer.Manager(c).CheckLocks()
}

// renewShutdownWatcher restarts the process by which unattended-upgrades delays each shutdown, if logind was restarted after it,
// as by an update of systemd. It listens only to the former logind, and would hold the reboot up for 30 s with the services
// stopped. A failure here costs no more than that delay.
func renewShutdownWatcher(ctx context.Context) {
	watcher := unit.Unit{Name: "unattended-upgrades.service", Timeout: records.SystemdLimit}
	own, err := watcher.State(ctx)
	if err != nil || !own.Active {
		return
	}
	logind, err := unit.Unit{Name: "systemd-logind.service", Timeout: records.SystemdLimit}.State(ctx)
	if err == nil && logind.ActiveSince.After(own.ActiveSince) {
		watcher.Restart(ctx)
	}
}
