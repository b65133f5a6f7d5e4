package host

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/model"
)

// rebootCommandLimit is the timeout of the reboot command. It does not cover the reboot itself.
const rebootCommandLimit = 2 * time.Minute

// Reboot implements System.
func (l Local) Reboot(ctx context.Context, boot string) (Result, error) {
	c, err := l.hostConfig()
	if err != nil {
		return Result{}, err
	}
	command, err := l.rebootCommand(c)
	if err != nil || system.CurrentBoot(l.config.Root).ID != boot || l.shuttingDown(ctx) {
		return Result{}, err
	}
	if installing, err := l.installing(ctx); err != nil || installing {
		return Result{}, cmp.Or(err, error(errInstalling))
	}
	if l.config.Root == "" {
		if err := cmp.Or(system.CheckInhibitors(ctx), c.Manager().CheckLocks()); err != nil {
			return Result{}, model.Problemf(model.Conflict, "%v", err)
		}
	}
	ctx = context.WithoutCancel(ctx) // the shutdown also stops the root helper, which must not cancel the command
	o := shell.Run(ctx, command)
	if l.shuttingDown(ctx) { // the shutdown may have killed the command
		return Result{}, nil
	}
	return Result{Failure: o.Failure}, nil
}

// rebootCommand returns the command in host.yaml, or "systemctl reboot". A member with a service-root gets no
// default, because it manages only one directory and must not reboot the real host.
func (l Local) rebootCommand(c system.Config) (shell.Command, error) {
	root := l.config.Root
	command := shell.Command{Name: "the reboot command of " + system.ConfigFile, Line: c.Reboot, Env: shell.Env{"THESEUS_ROOT=" + root}, Timeout: rebootCommandLimit}
	switch {
	case system.CurrentBoot(root).ID == "":
		return shell.Command{}, refused("%s/proc/sys/kernel/random/boot_id cannot be read, so a reboot could not be verified", root)
	case c.Reboot == "" && root != "":
		return shell.Command{}, refused("a member with a service-root reboots only with the reboot command of %s", root+system.ConfigFile)
	case c.Reboot == "":
		command.Name, command.Line = "`systemctl reboot`", "systemctl reboot"
	}
	return command, nil
}

func (l Local) shuttingDown(ctx context.Context) bool {
	if l.config.Root != "" {
		return false
	}
	now, _ := unit.Unit{Name: "shutdown.target", Timeout: systemdLimit}.State(ctx) // the caller then reports the command's result
	return now.HostStops
}
