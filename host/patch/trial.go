package patch

import (
	"cmp"
	"context"
	"sync"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// trialSteps serializes the changes to the boot loader.
var trialSteps sync.Mutex

// AwaitsContact implements host.System.
func (l Local) AwaitsContact() bool { return l.Root == "" && boot.TimerRuns() }

// Trial implements host.System. Only a new pin needs root's permission: the other steps act on an existing one.
func (l Local) Trial(ctx context.Context, step boot.Step) (r host.Result, err error) {
	if l.Root != "" {
		return r, host.Refused("a member with a service-root does not change the boot loader")
	}
	trialSteps.Lock()
	defer trialSteps.Unlock()
	if step == boot.StepDisarm {
		return r, boot.StopTimer(ctx)
	}
	loader, err := boot.Read(system.CurrentBoot(""))
	if err != nil {
		return r, err
	}
	if step == boot.StepPlan {
		r.Failure = host.ErrorText(loader.Plan(ctx))
		return r, ctx.Err()
	}
	if installing, err := installer.Running(ctx, ""); err != nil || installing { // the candidate is not known yet
		return r, cmp.Or(err, installer.ErrRunning)
	}
	switch step {
	case boot.StepPin:
		if !l.triesKernels(loader.Status) {
			return r, host.Refused("%s does not allow a trial boot: run `sudo theseus host enable --undo`", system.ConfigFile)
		}
		err = loader.Pin(ctx)
	case boot.StepArm:
		if l.triesKernels(loader.Status) {
			err = loader.Arm()
		}
	case boot.StepAccept:
		err = loader.Accept(ctx)
	case boot.StepSettle:
		err = loader.Settle(ctx)
	default:
		return r, host.Refused("a trial boot has no step %.64q", step)
	}
	r.Failure = host.ErrorText(err)
	return r, ctx.Err()
}

// triesKernels reports whether a new kernel gets a trial. A pin outlasts `undo: true`, since it may keep a bad kernel out.
func (l Local) triesKernels(s boot.Status) bool {
	c, err := l.hostConfig()
	return err == nil && !c.KernelPinned && (c.Undo || s.Stage != boot.Unpinned)
}

// trialNeeds describes the pin, and the trial that the host needs once pending is installed.
func (l Local) trialNeeds(now model.Boot, pending []model.PackageChange) (t host.Trial, err error) {
	if l.Root != "" {
		return t, nil
	}
	loader, err := boot.Read(now)
	t.Status = loader.Status
	t.Allowed = l.triesKernels(t.Status)
	if err != nil || !t.Allowed {
		return t, err
	}
	changes, replaced := kernel.Next(pending)
	t.Wanted = changes || t.Stage == boot.Untried || t.Stage == boot.OnTrial
	if replaced {
		t.NoFallback = "kernel " + now.Kernel + " is replaced under its own name"
	}
	return t, nil
}

// UnpinKernel leaves the boot loader of the host below root as Theseus found it. Without force, it keeps a pin
// that a failed kernel makes necessary. It returns notes for the operator.
func UnpinKernel(ctx context.Context, root string, force bool) (notes []string, err error) {
	if root != "" {
		return nil, nil
	}
	loader, _ := boot.Read(system.CurrentBoot("")) // a damaged pin is removed too
	if loader.KeepsOutBadKernel() && !force {
		note := "kernel " + loader.Fallback + " stays pinned, because kernel " + loader.Candidate + " failed its trial boot: " +
			"the installation of a later kernel removes the pin, and so does `sudo theseus host disable --unpin`"
		return []string{note}, loader.Settle(ctx)
	}
	if err := boot.Unpin(ctx); err != nil || loader.Stage == boot.Unpinned {
		return nil, err
	}
	notes = []string{"kernel " + loader.Fallback + " is no longer pinned"}
	if loader.HoldsBack() {
		notes = append(notes, "warning: the next boot uses kernel "+loader.Candidate+", which has not passed a trial boot: "+
			"to avoid that, remove it or set GRUB_DEFAULT")
	}
	return notes, nil
}
