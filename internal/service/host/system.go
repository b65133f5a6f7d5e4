package host

import (
	"context"
	"net/netip"
	"os"
	"time"

	"github.com/theseusd/theseus/internal/service/host/condition"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/model"
)

// System is what a member may do with its host as a whole, either directly or through the root helper.
// Its methods may be repeated after a crash. An error of the kind model.Refused is final, and one of
// the kind model.Conflict is temporary: wait and retry.
type System interface {
	// Enabled reports whether root has written host.yaml. It is cheap.
	Enabled() bool
	// StrayManifests describes the files that look like registrations, but are ignored because of their names.
	StrayManifests() []string
	// Status returns the pending updates, and the need for a reboot or for restarts.
	Status(ctx context.Context) (model.HostStatus, error)
	// Check returns the findings that would prevent a patch or a reboot. It does not refresh the package
	// lists. Those about the initrd and the mounts are only advice, unless order always reboots.
	Check(ctx context.Context, order model.HostRun) ([]model.Finding, error)
	// Condition records the host's units, mounts, ports and routes, and runs the healthy command of host.yaml.
	Condition(ctx context.Context) (condition.Condition, error)

	// Freeze fixes the package versions that the patch with the ID run will install: it refreshes the package
	// lists, and resolves and downloads the updates. If run is "", it downloads nothing.
	Freeze(ctx context.Context, run string, order model.HostRun) (Frozen, error)
	// Needs returns the installation, restarts and reboot that the patch with the ID run still requires. If
	// run is "", it considers only what is already installed.
	Needs(ctx context.Context, run string) (Needs, error)
	// Patch installs the frozen updates in the background. Call it repeatedly until the result is Done.
	Patch(ctx context.Context, run string) (system.Progress, error)
	// RestartOthers restarts the units that are in Needs.Others.Restart now.
	RestartOthers(ctx context.Context) (Result, error)
	// Reboot requests a reboot. It does nothing if the host's boot ID is no longer boot, so that a retry
	// cannot reboot twice.
	Reboot(ctx context.Context, boot string) (Result, error)

	// Stop stops a service and its companions (the other units that stop with it). Start undoes that.
	Stop(ctx context.Context, service string) (Result, error)
	Start(ctx context.Context, service string) (Result, error)
	// Hold keeps a service that Stop has stopped from starting until Start, even at a boot.
	Hold(ctx context.Context, service string) error
	// HandOver runs the hand-over command. successors are the service's other hosts, and successors[:done]
	// have had their turn.
	HandOver(ctx context.Context, service, image string, successors []netip.Addr, done int) (Result, error)
}

// Frozen is the result of System.Freeze.
type Frozen struct {
	Run      string                `json:"run,omitempty"`
	Packages []model.PackageChange `json:"packages,omitempty"`
	LeftOut  []string              `json:"left-out,omitempty"`
	Needs    Needs                 `json:"needs,omitzero"` // what the host needs if these packages are installed
}

// Needs is the work that a host still needs: an installation, restarts or a reboot.
type Needs struct {
	Boot         model.Boot `json:"boot"`
	Reboot       model.Need `json:"reboot"`
	RebootReason string     `json:"reboot-reason,omitempty"`
	MissedKernel string     `json:"missed-kernel,omitempty"` // says that this boot did not use the kernel that it should have
	Warnings     []string   `json:"warnings,omitempty"`      // about a newer kernel that does not run

	// Services holds all services, with each before its dependencies. Restart holds the services that run a
	// file which was replaced or which the patch will replace, those that the patch may restart, and their dependents.
	Services []string `json:"services,omitempty"`
	Restart  []string `json:"restart,omitempty"`
	// Replaced holds, by service, one replaced file that it runs.
	Replaced map[string]string `json:"replaced,omitempty"`
	// Doubtful holds the services in Replaced for which that is only inferred.
	Doubtful []string `json:"doubtful,omitempty"`
	// Dependents holds, by service, the services that cannot run without it.
	Dependents map[string][]string `json:"dependents,omitempty"`
	// Invocations holds, for each service whose unit runs, an ID that changes with each start.
	Invocations map[string]string `json:"invocations,omitempty"`
	Others      Others            `json:"others,omitzero"`

	Pending    bool                  `json:"pending,omitempty"`    // the patch has packages that are not installed yet
	Installing bool                  `json:"installing,omitempty"` // the package manager is installing them
	Changed    []model.PackageChange `json:"changed,omitempty"`    // the changes that the patch has made so far

	// Locked and Inhibited name a process that would delay an installation or a reboot.
	Locked    string `json:"locked,omitempty"`
	Inhibited string `json:"inhibited,omitempty"`
}

// OpenSystem returns the System of a member. It does no I/O.
func OpenSystem(c Config) System { return router{OpenLocal(c)} }

// direct reports whether this process patches and reboots the host itself, without the root helper.
func (r router) direct() bool {
	root := r.local.config.Root
	return os.Geteuid() == 0 && root == "" || root != "" && !exists(root+HelperSocket)
}

// system returns the local System, or a client of the root helper. limit is the timeout of a call to the
// helper, unless the call has an earlier deadline.
func (r router) system(limit time.Duration) System {
	if r.direct() {
		return r.local
	}
	return remote{r.local.config, limit}
}

func (r router) Enabled() bool { return r.local.Enabled() }

func (r router) StrayManifests() []string { return r.local.StrayManifests() }

// unused reports whether the host is not enabled and has no services. Its root helper is then off, and not needed.
func (r router) unused() bool {
	all, err := servicesBelow(r.local.config.Root)
	return err == nil && len(all) == 0 && !r.Enabled()
}

func (r router) Status(ctx context.Context) (model.HostStatus, error) {
	if r.unused() {
		return r.local.Status(ctx)
	}
	s, err := r.system(2 * time.Minute).Status(ctx)
	if s.Enabled && exists(r.local.config.Root+HostKeysFile) { // checked here, because the root helper may read files that theseusd cannot
		if _, _, err := r.local.hostKeys(nil); err != nil {
			s.Warnings = append(s.Warnings, "its keys for packages of debs are not updated from key lists, so revocations do not apply to them: "+err.Error())
		}
	}
	return s, err
}

func (r router) Check(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	if !r.Enabled() { // on a host that is not enabled, the root helper may not be running
		return r.local.Check(ctx, order)
	}
	return r.system(2*time.Minute).Check(ctx, order)
}

func (r router) Condition(ctx context.Context) (condition.Condition, error) {
	if r.unused() {
		return condition.Condition{Unknown: "the host is not enabled"}, nil
	}
	return r.system(2 * time.Minute).Condition(ctx)
}

func (r router) RestartOthers(ctx context.Context) (Result, error) {
	return r.system(6 * restartLimit).RestartOthers(ctx)
}

// freezeLimit is the timeout of a Freeze through the root helper. It equals the longest deadline that a run
// may have, so the run's own deadline normally applies first.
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

func (r router) Hold(ctx context.Context, service string) error {
	return r.manager(service).Hold(ctx, service)
}

func (r router) HandOver(ctx context.Context, service, image string, successors []netip.Addr, done int) (Result, error) {
	return r.manager(service).HandOver(ctx, service, image, successors, done)
}
