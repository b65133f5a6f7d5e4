package rootcall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/installer"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/staging"
)

func (c Client) Enabled() bool { return c.local.Enabled() }

func (c Client) StrayManifests() []string { return c.local.StrayManifests() }

// unused reports whether the host is not enabled and has no services. Its root helper is then off, and not needed.
func (c Client) unused() bool {
	all, err := records.ServicesBelow(c.local.Root)
	return err == nil && len(all) == 0 && !c.Enabled()
}

func (c Client) Status(ctx context.Context) (model.HostStatus, error) {
	s, err := c.status(ctx)
	if s.Platform == "" { // the root helper is older, or has not answered
		s.Platform = string(c.local.Platform())
	}
	return s, err
}

// PackageManager returns the package manager that patches this host. The root helper tells it if host.yaml has a choice to make,
// and this user cannot read the file.
func (c Client) PackageManager(ctx context.Context) (pkgmgr.Manager, error) {
	config, readErr := system.ReadConfig(c.local.Root)
	if readErr == nil || !dnf.BesideApt() {
		return installer.Manager(config), nil
	}
	s, err := c.status(ctx)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w, and %w", readErr, err)
	case s.Platform == "":
		return nil, fmt.Errorf("%w, and the root helper is too old to tell its package-manager: %s", readErr, host.UpdateHelper)
	case patch.Platform(s.Platform).HasRPMs():
		return dnf.Manager{}, nil
	}
	return apt.Manager{}, nil
}

func (c Client) status(ctx context.Context) (model.HostStatus, error) {
	if c.unused() {
		return c.local.Status(ctx)
	}
	a, err := c.onHost(ctx, Request{Operation: OpStatus})
	s := a.Status
	if err == nil && a.Level < wholeHostLevel {
		s.Warnings = append(s.Warnings, partialHelper+": "+host.UpdateHelper)
	}
	if err == nil && a.Level < runsLevel {
		s.Fixes = pkgmgr.UnknownCVEs(s.Packages, readsNoFixes)
		if s.Enabled {
			s.RefreshError = "the root helper is too old for a daily refresh: " + host.UpdateHelper
		}
	}
	if s.Enabled && disk.Exists(c.local.Root+hostpatch.HostKeysFile) { // checked here, because the root helper may read files that theseusd cannot
		if _, _, err := c.local.HostKeys(nil); err != nil {
			s.Warnings = append(s.Warnings, "its keys for packages of debs are not updated from key lists, so revocations do not apply to them: "+err.Error())
		}
	}
	return s, err
}

func (c Client) Refresh(ctx context.Context) (bool, error) {
	a, err := c.onHost(ctx, Request{Operation: OpRefresh, Limit: 3 * hostpatch.RefreshLimit})
	return a.Learnt, err
}

func (c Client) Check(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	if !c.Enabled() { // on a host that is not enabled, the root helper may not be running
		return c.local.Check(ctx, order)
	}
	a, err := c.onHost(ctx, Request{Operation: OpCheck, Order: order})
	if err == nil && a.Level < runsLevel && c.local.KeepsOldVersions() {
		return []model.Finding{{Name: service.FindingHelper, Severity: model.Hard,
			What: "the root helper is too old for the setting undo in host.yaml", Remedy: host.UpdateHelper}}, nil
	}
	if err == nil && a.Level < wholeHostLevel {
		f := model.Finding{Name: service.FindingHelper, Severity: model.Advice, What: partialHelper, Remedy: host.UpdateHelper}
		if order.RestartOthers {
			f.Severity = model.Hard
		}
		a.Findings = append(a.Findings, f)
	}
	return a.Findings, err
}

func (c Client) Condition(ctx context.Context) (condition.Condition, error) {
	if c.unused() {
		return condition.Condition{Unknown: "the host is not enabled"}, nil
	}
	a, err := c.onHost(ctx, Request{Operation: OpCondition})
	if a.Error != "" && a.Level < wholeHostLevel {
		return condition.Condition{Unknown: "the root helper is older than theseusd"}, nil
	}
	return a.Condition, err
}

func (c Client) OwnTest(ctx context.Context) (host.OwnTest, error) {
	if !c.Enabled() {
		return host.OwnTest{}, nil
	}
	a, err := c.onHost(ctx, Request{Operation: OpOwnTest})
	if a.Error != "" && a.Level < attemptsLevel { // an older helper runs the command only as a part of the condition
		now, err := c.Condition(ctx)
		return host.OwnTest{Passed: err == nil && now.Unknown+now.Unhealthy == "", Failure: now.Unhealthy}, err
	}
	return a.OwnTest, err
}

func (c Client) RestartOthers(ctx context.Context) (host.Result, error) {
	a, err := c.onHost(ctx, Request{Operation: OpRestartOthers, Limit: 6 * hostpatch.RestartLimit})
	return a.Result, err
}

// freezeLimit is the timeout of a Freeze through the root helper. It equals the longest deadline that a run
// may have, so the run's own deadline normally applies first.
const freezeLimit = 7 * 24 * time.Hour

func (c Client) Freeze(ctx context.Context, run string, keep []string, order model.HostRun) (host.Frozen, error) {
	if err := c.checkKeeps(ctx, run, keep); err != nil {
		return host.Frozen{}, err
	}
	if len(order.Packages) > 0 && !c.direct() { // a helper below clientsLevel takes only some binaries of a source
		order.Packages = slices.Concat(order.Packages, c.local.Binaries(ctx, order.Packages))
	}
	a, err := c.onHost(ctx, Request{Operation: OpFreeze, Run: run, Keep: keep, Order: order, Limit: freezeLimit})
	return a.frozen(order.Undo), err
}

func (c Client) FreezeDebs(ctx context.Context, run string, keep []string, pkg io.ReaderAt, size int64,
	lists []model.KeyList) (host.Frozen, error) {
	if err := c.checkKeeps(ctx, run, keep); err != nil {
		return host.Frozen{}, err
	}
	p, proof, err := deploy.OpenPackage(ctx, pkg, size)
	if err != nil {
		return host.Frozen{}, err
	}
	q := Request{Operation: OpFreezeDebs, Run: run, Keep: keep, Proof: proof, Lists: lists, Size: size, Limit: freezeLimit}
	if c.direct() {
		a, err := Execute(ctx, c.local.Local, q, func(string) (*staging.Package, error) { return p, nil })
		return a.frozen(false), err
	}
	a, err := c.call(ctx, q, io.NewSectionReader(pkg, 0, size))
	return a.frozen(false), err
}

func (c Client) Withhold(ctx context.Context, run string, list []model.PackageVersion, planned []model.PackageChange) error {
	if !c.Enabled() || c.local.Root != "" { // such a host installs nothing
		return nil
	}
	if run == "" {
		if known, err := disk.ReadOptional[[]model.PackageVersion](pkgmgr.WithheldFile); err == nil && slices.Equal(known, list) {
			return nil
		}
	}
	a, err := c.onHost(ctx, Request{Operation: OpWithhold, Run: run, Withheld: list})
	if a.Error != "" && a.Level < withholdLevel {
		return c.refuseWithheld(ctx, list, planned)
	}
	if err == nil && a.Level < clientsLevel && run != "" {
		return c.withholdBinaries(ctx, run, list, planned)
	}
	return err
}

func (c Client) Review(ctx context.Context, run string) (host.Review, error) {
	a, err := c.onHost(ctx, Request{Operation: OpReview, Run: run, Limit: hostpatch.RefreshLimit})
	if a.Error != "" && a.Level < clientsLevel {
		return host.Review{Unknown: "the root helper is older than theseusd: " + host.UpdateHelper}, nil
	}
	return a.Review, err
}

func (c Client) KeepNote(ctx context.Context, note []byte) error {
	_, err := c.onNote(ctx, Request{Operation: OpKeepNote, Note: note})
	return err
}

func (c Client) Note(ctx context.Context) ([]byte, error) {
	return c.onNote(ctx, Request{Operation: OpNote})
}

func (c Client) onNote(ctx context.Context, q Request) ([]byte, error) {
	a, err := c.onHost(ctx, q)
	if a.Error != "" && a.Level < clientsLevel {
		return nil, fmt.Errorf("%w: the root helper is too old to keep a note: %s", errors.ErrUnsupported, host.UpdateHelper)
	}
	return a.Note, err
}

func (c Client) Needs(ctx context.Context, run string) (host.Needs, error) {
	if run == "" && c.unused() {
		return c.local.Needs(ctx, run)
	}
	a, err := c.onHost(ctx, Request{Operation: OpNeeds, Run: run})
	return a.Needs, err
}

func (c Client) Patch(ctx context.Context, run string) (system.Progress, error) {
	a, err := c.onHost(ctx, Request{Operation: OpPatch, Run: run})
	return a.Progress, err
}

func (c Client) Shield(ctx context.Context, run string, services []string) error {
	_, err := c.onHost(ctx, Request{Operation: OpShield, Run: run, Shielded: services})
	return err
}

func (c Client) RestartPostponed(ctx context.Context, run string) (host.Result, error) {
	a, err := c.onHost(ctx, Request{Operation: OpRestartPostponed, Run: run, Limit: 6 * hostpatch.RestartLimit})
	return a.Result, err
}

func (c Client) Reboot(ctx context.Context, boot string) (host.Result, error) {
	a, err := c.onHost(ctx, Request{Operation: OpReboot, Boot: boot, Limit: 2 * hostpatch.RebootCommandLimit})
	return a.Result, err
}

func (c Client) AwaitsContact() bool { return c.local.AwaitsContact() }

func (c Client) Trial(ctx context.Context, step boot.Step) (host.Result, error) {
	a, err := c.onHost(ctx, Request{Operation: OpTrial, Step: step, Limit: 10 * time.Minute}) // a step syncs whole file systems
	return a.Result, err
}
