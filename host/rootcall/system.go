package rootcall

import (
	"context"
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
	if s.Platform == "" { // the root helper has not answered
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
	return a.Findings, err
}

func (c Client) Condition(ctx context.Context) (condition.Condition, error) {
	if c.unused() {
		return condition.Condition{Unknown: "the host is not enabled"}, nil
	}
	a, err := c.onHost(ctx, Request{Operation: OpCondition})
	return a.Condition, err
}

func (c Client) OwnTest(ctx context.Context) (host.OwnTest, error) {
	if !c.Enabled() {
		return host.OwnTest{}, nil
	}
	a, err := c.onHost(ctx, Request{Operation: OpOwnTest})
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
	a, err := c.onHost(ctx, Request{Operation: OpFreeze, Run: run, Keep: keep, Order: order, Limit: freezeLimit})
	return a.frozen(order.Undo), err
}

func (c Client) FreezeDebs(ctx context.Context, run string, keep []string, pkg io.ReaderAt, size int64,
	lists []model.KeyList) (host.Frozen, error) {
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

// frozen returns the list of a patch. One that a release before 1.4 has stored has no CVE ids, so they are unknown.
func (a Response) frozen(undo bool) host.Frozen {
	f := a.Frozen
	if !f.FixesRead && !undo {
		f.Fixes = pkgmgr.UnknownCVEs(f.Packages, "an earlier release has begun the patch, and has read no CVE ids")
	}
	return f
}

func (c Client) Withhold(ctx context.Context, run string, list []model.PackageVersion, _ []model.PackageChange) error {
	if !c.Enabled() || c.local.Root != "" { // such a host installs nothing
		return nil
	}
	if run == "" {
		if known, err := disk.ReadOptional[[]model.PackageVersion](pkgmgr.WithheldFile); err == nil && slices.Equal(known, list) {
			return nil
		}
	}
	_, err := c.onHost(ctx, Request{Operation: OpWithhold, Run: run, Withheld: list})
	return err
}

func (c Client) Review(ctx context.Context, run string) (host.Review, error) {
	a, err := c.onHost(ctx, Request{Operation: OpReview, Run: run, Limit: hostpatch.RefreshLimit})
	return a.Review, err
}

func (c Client) KeepNote(ctx context.Context, note []byte) error {
	_, err := c.onHost(ctx, Request{Operation: OpKeepNote, Note: note})
	return err
}

func (c Client) Note(ctx context.Context) ([]byte, error) {
	a, err := c.onHost(ctx, Request{Operation: OpNote})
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
