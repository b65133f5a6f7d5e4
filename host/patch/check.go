package patch

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
)

// Check implements host.System.
func (l Local) Check(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	ctx = unit.WithSnapshot(ctx)
	var in host.Inspection
	c, err := l.hostConfig()
	if err != nil {
		in.Add(patch.FindingEnabled, model.Hard, err.Error(), "")
		return in.Findings, nil
	}
	if !order.Undo { // an undo may be the repair of the package database
		l.checkPackages(ctx, &in, c, order)
	} else if !c.Undo {
		in.Add(patch.FindingEnabled, model.Hard, errNoUndo.Error(), "")
	}
	if failure := l.runHealthy(ctx, c); failure != "" {
		in.Add(model.IgnoreUnhealthy, model.Soft, failure, "repair the host, or correct that command")
	}
	if _, _, err := l.HostKeys(nil); order.Offline && err != nil {
		in.Add(patch.FindingEnabled, model.Hard, err.Error(), "")
	}
	reboots := order.Reboot != model.RebootNever
	if _, err := l.rebootCommand(c); err != nil && reboots {
		in.Add(patch.FindingBoot, model.Hard, err.Error(), "")
	}
	if reboots && l.Root == "" {
		if err := l.checkOwnBoot(ctx, &in); err != nil {
			return nil, err
		}
		if err := checkBootFiles(ctx, &in, c, order.Reboot); err != nil {
			return nil, err
		}
	}
	for _, text := range l.StrayManifests() {
		in.Add(service.FindingUnit, model.Soft, text, "rename or remove it")
	}
	all, err := l.listRunning(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if text := l.Service(r.name).UnknownNeeds(r.manifest); text != "" {
			in.Add(service.FindingUnit, model.Advice, text, "")
		}
		if runner, err := instance.NewRunner(l.Service(r.name), r.runAs, l.Member); err == nil { // the probes report the error
			for _, text := range runner.DrainWarnings(ctx, r.manifest) {
				in.Add(service.FindingCommands, model.Advice, text, "")
			}
		}
		if err := r.check(ctx, &in, reboots); err != nil {
			return nil, err
		}
	}
	err = l.checkUnprotected(ctx, &in, all)
	return in.Findings, err
}

// checkPackages adds a finding if the package database is broken. That bars a reboot too, since a half-configured
// kernel or boot loader may not boot. A repair may need the reboot, so an operator can accept that.
func (l Local) checkPackages(ctx context.Context, in *host.Inspection, c system.Config, order model.HostRun) {
	if order.Patch && l.Root != "" {
		in.Add(patch.FindingPackages, model.Hard, "a member with a service-root cannot patch its host", "")
	}
	if order.Patch && l.Root == "" {
		for _, warning := range append(apt.PatchWarnings(ctx, installer.Manager(c), c), otherUpdaters(ctx, installer.Manager(c))...) {
			in.Add(patch.FindingPackages, model.Advice, warning, "")
		}
	}
	if l.Root != "" || installer.Manager(c).CheckLocks() != nil { // a running package manager leaves packages half installed for a moment
		return
	}
	switch err := installer.Manager(c).Check(ctx); {
	case err == nil || errors.Is(err, errors.ErrUnsupported) && !order.Patch:
	case order.Patch:
		in.Add(patch.FindingPackages, model.Hard, err.Error(), "")
	default:
		in.Add(patch.FindingPackages, model.Soft, err.Error(), "")
	}
}

// checkBootFiles adds a finding if the next boot would lack its initrd or a mount.
func checkBootFiles(ctx context.Context, in *host.Inspection, c system.Config, rule model.RebootRule) error {
	severity := model.Advice
	if rule == model.RebootAlways {
		severity = model.Soft
	}
	if err := kernel.CheckInitrd(""); err != nil {
		in.Add(patch.FindingInitrd, severity, err.Error(), "")
	}
	problems, err := condition.MountProblems(ctx, c.Ignores)
	if len(problems) > 0 {
		in.Add(patch.FindingMounts, severity, natural.List(problems, 10),
			"before a reboot, unmount it, correct /etc/fstab, or list the directory under \"ignore\" in "+system.ConfigFile)
	}
	return err
}

// checkOwnBoot adds a finding if theseusd or the root helper would not be back after a reboot.
func (l Local) checkOwnBoot(ctx context.Context, in *host.Inspection) error {
	own := unit.Of(cmp.Or(l.Daemon, os.Getpid()))
	if own == "" {
		in.Add(patch.FindingBoot, model.Soft, "theseusd does not run as a unit of systemd, and may not start after a reboot", "install it with `theseus setup`")
		return nil
	}
	names := []string{own}
	if l.Daemon != 0 {
		names = append(names, host.HelperUnit)
	}
	for _, name := range names {
		now, err := unit.Unit{Name: name, Timeout: time.Minute}.State(ctx)
		if err != nil {
			return err
		}
		if !now.Enabled {
			in.Add(patch.FindingBoot, model.Soft, name+" would not start at boot",
				"run `systemctl enable "+shellword.Quote(name)+"`")
		}
	}
	return nil
}

// check adds a finding for each reason why a service could not be stopped, or would not start again.
func (r running) check(ctx context.Context, in *host.Inspection, reboots bool) error {
	if r.err != nil {
		in.Add(service.FindingUnit, model.Hard, r.err.Error(), "")
	}
	if r.manifest.Unit == "" {
		return nil
	}
	survey, err := records.UnitOf(r.manifest).Survey(ctx)
	for _, h := range survey.Hazards {
		if !h.Possible {
			in.Add(service.FindingUnit, model.Hard, h.What, h.Remedy)
		}
	}
	if reboots && !r.unit.AtBoot {
		in.Add(patch.FindingBoot, model.Soft, r.unit.Name+" would not start at boot",
			"run `systemctl enable "+shellword.Quote(r.unit.Name)+"`")
	}
	return err
}
