package host

import (
	"context"
	"net/netip"
	"os"
	"time"

	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/model"
)

// System is what a member may do with its host as a whole, either directly or through the root helper.
// Its methods may be repeated after a crash. An error of the kind model.Refused is final, and one of
// the kind model.Conflict names something to wait for.
type System interface {
	// Enabled reports whether root has written host.yaml. It is cheap.
	Enabled() bool
	// Status returns the pending updates, and the need for a reboot or for restarts.
	Status(ctx context.Context) (model.HostStatus, error)
	// Check finds the obstacles to a run that show without a refresh of the package lists.
	Check(ctx context.Context, order model.HostRun) ([]model.Finding, error)

	// Freeze refreshes the package lists, and resolves and downloads the updates for the patch with the
	// ID run. Without an ID it only resolves them.
	Freeze(ctx context.Context, run string, order model.HostRun) (Frozen, error)
	// Needs returns what is left to do for a patch, or without an ID for the host as it is.
	Needs(ctx context.Context, run string) (Needs, error)
	// Patch installs the frozen updates in the background. It is called until the result is Done.
	Patch(ctx context.Context, run string) (system.Progress, error)
	// Reboot asks for a reboot, unless the boot with that ID is over.
	Reboot(ctx context.Context, boot string) (Result, error)

	// Stop stops a service with its companions, and Start undoes that.
	Stop(ctx context.Context, service string) (Result, error)
	Start(ctx context.Context, service string) (Result, error)
	// HandOver runs the hand-over command. successors are the hosts that should be preferred as the leader.
	HandOver(ctx context.Context, service, image string, successors []netip.Addr) (Result, error)
}

// Frozen is the result of System.Freeze.
type Frozen struct {
	Run      string                `json:"run,omitempty"`
	Packages []model.PackageChange `json:"packages,omitempty"`
	LeftOut  []string              `json:"left-out,omitempty"`
	Needs    Needs                 `json:"needs,omitzero"` // of the host with these packages to install
}

// Needs is the state of a host with regard to a patch.
type Needs struct {
	Boot         model.Boot `json:"boot"`
	Reboot       model.Need `json:"reboot"`
	RebootReason string     `json:"reboot-reason,omitempty"`

	// Services holds all services, each before those that it depends on. Restart holds those among them
	// that run a replaced file or one that the patch is about to replace, and their dependents.
	Services []string `json:"services,omitempty"`
	Restart  []string `json:"restart,omitempty"`
	// Replaced holds, by service, one replaced file that it runs.
	Replaced map[string]string `json:"replaced,omitempty"`

	Pending    bool                  `json:"pending,omitempty"`    // the patch has packages that are not installed yet
	Installing bool                  `json:"installing,omitempty"` // the package manager is at work on them
	Changed    []model.PackageChange `json:"changed,omitempty"`    // by the patch so far

	// Locked and Inhibited name a process that would delay an installation or a reboot.
	Locked    string `json:"locked,omitempty"`
	Inhibited string `json:"inhibited,omitempty"`
}

// OpenSystem returns the System of a member. It does no I/O.
func OpenSystem(c Config) System { return router{OpenLocal(c)} }

// direct reports whether this process does the work for the whole host itself.
func (r router) direct() bool {
	root := r.local.config.Root
	return os.Geteuid() == 0 && root == "" || root != "" && !exists(root+HelperSocket)
}

// system returns this process or the helper. limit applies to a call without an earlier deadline.
func (r router) system(limit time.Duration) System {
	if r.direct() {
		return r.local
	}
	return remote{r.local.config, limit}
}

func (r router) Enabled() bool { return r.local.Enabled() }

// unused reports whether the host is not enabled and has no services. Its root helper is then off, and not needed.
func (r router) unused() bool {
	all, err := servicesBelow(r.local.config.Root)
	return err == nil && len(all) == 0 && !r.Enabled()
}

func (r router) Status(ctx context.Context) (model.HostStatus, error) {
	if r.unused() {
		return r.local.Status(ctx)
	}
	return r.system(2 * time.Minute).Status(ctx)
}

func (r router) Check(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	if !r.Enabled() { // the helper may not run either
		return r.local.Check(ctx, order)
	}
	return r.system(2*time.Minute).Check(ctx, order)
}

// freezeLimit is the longest deadline of a run, which ends the downloads sooner.
const freezeLimit = 7 * 24 * time.Hour

func (r router) Freeze(ctx context.Context, run string, order model.HostRun) (Frozen, error) {
	return r.system(freezeLimit).Freeze(ctx, run, order)
}

func (r router) Needs(ctx context.Context, run string) (Needs, error) {
	if run == "" && r.unused() {
		return r.local.Needs(ctx, run)
	}
	return r.system(2*time.Minute).Needs(ctx, run)
}

func (r router) Patch(ctx context.Context, run string) (system.Progress, error) {
	return r.system(2*time.Minute).Patch(ctx, run)
}

func (r router) Reboot(ctx context.Context, boot string) (Result, error) {
	return r.system(2*rebootCommandLimit).Reboot(ctx, boot)
}

func (r router) Stop(ctx context.Context, service string) (Result, error) {
	return r.manager(service).Stop(ctx, service)
}

func (r router) Start(ctx context.Context, service string) (Result, error) {
	return r.manager(service).Start(ctx, service)
}

func (r router) HandOver(ctx context.Context, service, image string, successors []netip.Addr) (Result, error) {
	return r.manager(service).HandOver(ctx, service, image, successors)
}
