package rootcall

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/manifest"
)

// fromOldHelper reports whether an error means that a level 0 helper does not know the operation.
func (a Response) fromOldHelper() bool {
	return a.Level == 0 && legacy.UnknownOperation(a.Error)
}

// completeOld adds the unit's state to a probe from a level 0 helper.
func completeOld(ctx context.Context, p *host.Probe, m manifest.Service) {
	if p.Version == "" {
		p.NoVersion = "running-version fails or prints nothing"
	}
	if m.Unit == "" {
		return
	}
	if now, err := (unit.Unit{Name: m.Unit, Timeout: records.SystemdLimit}).State(ctx); err == nil { // inspectForOld reports the error
		p.AddUnit(now)
	}
}

// levelFor returns the lowest HelperLevel that understands a request, or 0 if that is below systemLevel.
func (c Client) levelFor(q Request) int {
	registered := func(name string) bool { return c.local.Service(name).IsRegistered() }
	switch {
	case q.Operation == OpAttempt, q.Operation == OpOutage, q.Operation == OpDeleteBackups:
		return wayBackLevel
	case q.Order.UndoOf != "", len(q.Order.Packages) > 0, q.Operation == OpFreezeRound:
		return withholdLevel
	case q.Operation == OpShield, q.Operation == OpRestartPostponed:
		return withholdLevel
	case q.Order.Undo, q.Operation == OpRefresh:
		return runsLevel
	case slices.Contains([]Operation{OpCondition, OpRestartOthers, OpHold}, q.Operation):
		return wholeHostLevel
	case q.Operation.OfHost(), slices.Contains([]Operation{OpStop, OpStart, OpHandOver}, q.Operation):
		return systemLevel
	case slices.ContainsFunc(q.Services, registered), manifest.Level8(string(q.Command)) != "":
		return systemLevel
	}
	return 0
}

// partialHelper describes a helper below wholeHostLevel.
const partialHelper = "the root helper is older than theseusd: it sees no other units or mounts, and may miss security updates"

const readsNoFixes = "the root helper is older than theseusd, and reads no CVE ids"

// frozen returns the list of a patch, with unknown CVE ids if an older helper has made it.
func (a Response) frozen(undo bool) host.Frozen {
	f := a.Frozen
	if !f.FixesRead && !undo {
		f.Fixes = pkgmgr.UnknownCVEs(f.Packages, readsNoFixes)
	}
	return f
}

// checkKeeps refuses a freeze with which a helper below runsLevel would delete the files of a patch in keep.
func (c Client) checkKeeps(ctx context.Context, run string, keep []string) error {
	other, err := hostpatch.CurrentRun()
	if run == "" || len(keep) == 0 || c.direct() || err == nil && (other == run || !slices.Contains(keep, other)) {
		return nil
	}
	a, err := c.onHost(ctx, Request{Operation: OpNeeds}) // any answer has the level
	if err == nil && a.Level < runsLevel {
		return host.Refused("another patch is open on this host, and its root helper is too old to keep two: finish or stop that patch, or %s",
			host.UpdateHelper)
	}
	return err
}

// refuseWithheld refuses a plan with a withheld version, which a helper below withholdLevel would install.
func (c Client) refuseWithheld(ctx context.Context, list []model.PackageVersion, planned []model.PackageChange) error {
	names, err := c.local.WithheldAmong(ctx, list, planned)
	if err != nil || len(names) == 0 {
		return err
	}
	return host.Refused("the update of %s is withheld, but the root helper is too old to leave it out: hold it on that host, or %s",
		natural.List(names, 5), host.UpdateHelper)
}

// withholdBinaries names each withheld binary to a helper below clientsLevel, which knows neither signed sources nor rebuilds.
func (c Client) withholdBinaries(ctx context.Context, run string, list []model.PackageVersion, planned []model.PackageChange) error {
	names, err := c.local.WithheldAmong(ctx, list, planned)
	if err != nil || len(names) == 0 {
		return err
	}
	q := Request{Operation: OpWithhold, Run: run}
	for _, name := range names {
		q.Withheld = append(q.Withheld, model.PackageVersion{Package: system.BareName(name)})
	}
	_, err = c.onHost(ctx, q)
	return err
}

// forHelper returns an order without the fields that no helper needs, and that an older one would refuse.
func forHelper(order model.HostRun) model.HostRun {
	order.RestartOthers = false
	order.Continues = ""
	order.Scheduled = nil
	return order
}
