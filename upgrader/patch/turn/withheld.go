package turn

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// planRequest is the order of a run, with the option that changes its updates.
type planRequest struct {
	model.HostRun
	RetriesFailed bool `json:"retries-failed,omitempty"`

	run       *model.Upgrade          // nil in a dry run, and in a run without updates
	confirmed *model.ConfirmedUpdates // may be nil
}

func requestOf(up *model.Upgrade) planRequest {
	return planRequest{HostRun: *up.Archive.Hosts, RetriesFailed: patch.RetriesFailed(up.Options),
		confirmed: up.Archive.Confirmed}
}

// narrowed reports whether a patch installs only some versions, and leaves the others out as if they were withheld.
func narrowed(order model.HostRun) bool {
	return order.Scheduled != nil && order.Scheduled.Purpose != model.PatchRegular
}

// withheldFrom returns the withheld versions that a patch leaves out: the operators', and those of failures.
func (a *Agent) withheldFrom(q planRequest) (byHand, failed []model.PackageVersion, err error) {
	entries, err := fsm.Read(a.Records, (*fsm.View).Withheld)
	for _, one := range entries {
		searched := q.Scheduled != nil && slices.Contains(q.Scheduled.Suspects, one.PackageVersion)
		if one.Run == "" {
			byHand = append(byHand, one.PackageVersion)
		} else if !q.RetriesFailed && !searched {
			failed = append(failed, one.PackageVersion)
		}
	}
	return byHand, failed, err
}

// freezeUpdates fixes the updates of a patch, without the withheld versions. id is "" in a dry run. A host that refuses
// to leave them out causes an error, or a finding if only failures have withheld them.
func (a *Agent) freezeUpdates(ctx context.Context, id string, keep []string, q planRequest) (f host.Frozen, _ []model.Finding, err error) {
	if id == "" { // a version may just have been withheld; a run's own record is later than that
		if err := a.Cluster.ReadIndex(ctx); err != nil {
			return f, nil, err
		}
	}
	byHand, failed, err := a.withheldFrom(q)
	if err != nil {
		return f, nil, err
	}
	baking, err := a.bakingHere(q)
	if err != nil {
		return f, nil, err
	}
	list := slices.Concat(byHand, failed, baking)
	switch {
	case narrowed(q.HostRun):
		f, err = a.freezeNarrowed(ctx, id, keep, q, list)
	case q.confirmed != nil:
		f, err = a.freezeConfirmed(ctx, id, keep, q, list)
	default:
		f, err = a.freezeWithout(ctx, id, keep, q.HostRun, list)
	}
	if err != nil {
		return f, nil, err
	}
	if q.run != nil && patch.Purpose(q.run) == model.PatchCatchUp && len(f.Packages) == 0 {
		if f, err = a.missedDownloads(ctx, keep, q, f); err != nil {
			return f, nil, err
		}
	}
	if err := a.checkLeftOut(ctx, f, byHand); err != nil {
		return f, nil, err
	}
	if err = a.checkLeftOut(ctx, f, failed); err == nil || model.KindOf(err) != model.Refused {
		return f, nil, err
	}
	return f, []model.Finding{{Name: patch.FindingFailedUpdate, Severity: model.Soft, What: "after a failure, " + ledger.Brief(err)}}, nil
}

// checkLeftOut makes sure that a frozen patch installs no version of a list.
func (a *Agent) checkLeftOut(ctx context.Context, f host.Frozen, list []model.PackageVersion) error {
	if len(list) == 0 {
		return nil
	}
	_, err := a.inventory.Withholding(ctx, list, func() (host.Frozen, error) { // in a dry run, the call replaces the host's list
		return f, a.System.Withhold(ctx, f.Run, a.inventory.WithFlavours(ctx, list), f.Packages)
	})
	return err
}

func (a *Agent) freezeWithout(ctx context.Context, id string, keep []string, order model.HostRun,
	list []model.PackageVersion) (host.Frozen, error) {
	order.Packages = a.inventory.WithKernels(ctx, order.Packages)
	return a.inventory.Withholding(ctx, list, func() (host.Frozen, error) {
		if order.Offline {
			return a.freezeDebs(ctx, id, keep)
		}
		return a.System.Freeze(ctx, id, keep, order)
	})
}

// freezeNarrowed is freezeWithout for a search or a catch-up. A dry run shows which further updates it must leave out.
func (a *Agent) freezeNarrowed(ctx context.Context, id string, keep []string, q planRequest,
	list []model.PackageVersion) (host.Frozen, error) {
	order := q.HostRun
	f, err := a.freezeWithout(ctx, "", keep, order, list)
	if err != nil {
		return f, err
	}
	scheduled := *order.Scheduled
	q.Scheduled = &scheduled
	if scheduled.WithNeeded {
		if scheduled.Suspects, err = a.withNeeded(ctx, keep, order, list, f); err != nil {
			return f, err
		}
	}
	others, err := a.unwanted(ctx, q, f)
	if err != nil {
		return f, err
	}
	if f, err = a.freezeWithout(ctx, id, keep, order, slices.Concat(list, others)); err != nil {
		return f, err
	}
	f.Needs.Withheld = nil
	if others, err = a.unwanted(ctx, q, f); err != nil { // the archive may have changed in between
		return f, err
	}
	return f, a.checkLeftOut(ctx, f, others)
}

// withNeeded returns the suspects of a search, and those other updates of the whole patch that they need.
func (a *Agent) withNeeded(ctx context.Context, keep []string, order model.HostRun, list []model.PackageVersion,
	whole host.Frozen) ([]model.PackageVersion, error) {
	suspects := order.Scheduled.Suspects
	order.Packages = patch.WithheldNames(whole.Packages, suspects, whole.Sources)
	if len(order.Packages) == 0 || len(order.Packages) == len(whole.Packages) {
		return suspects, nil
	}
	order.Security = false // whole has applied it
	f, err := a.freezeWithout(ctx, "", keep, order, list)
	return slices.Concat(suspects, patch.WithheldFor(f.Packages, f.Sources)), err
}

// unwanted returns the updates in f that a search or a catch-up must not install. New packages follow the updates that need them.
func (a *Agent) unwanted(ctx context.Context, q planRequest, f host.Frozen) (_ []model.PackageVersion, err error) {
	wanted := q.Scheduled.Suspects
	if q.Scheduled.Purpose == model.PatchCatchUp {
		if wanted, err = a.admittedAmong(ctx, q, f); err != nil {
			return nil, err
		}
	}
	names := patch.WithheldNames(f.Packages, wanted, f.Sources)
	others := lists.Without(f.Packages, func(one model.PackageChange) bool {
		return one.From == "" || slices.Contains(names, one.Name)
	})
	return patch.WithheldFor(others, f.Sources), nil
}

// leaveOutWithheld takes the versions that were withheld since the run's start, or are not admitted, out of this host's patch.
func (t *turn) leaveOutWithheld(ctx context.Context) error {
	if t.needs.Installing || len(t.needs.Changed) > 0 {
		return nil
	}
	p, err := t.Look()
	if err != nil {
		return err
	}
	up := p.ByID(t.Upgrade.ID)
	if !patch.Updates(up) {
		return nil
	}
	if err := t.admit(ctx, up); err != nil {
		return err
	}
	if len(up.Withheld) == 0 {
		return nil
	}
	return step.FinalIfRefused(t.System.Withhold(ctx, t.patchID(), t.agent.inventory.WithFlavours(ctx, up.Withheld), t.work.Packages))
}
