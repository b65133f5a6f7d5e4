package patching

import (
	"context"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
)

// freezeUpdates fixes the updates of a patch, without the withheld versions. id is "" in a dry run.
func (a *Agent) freezeUpdates(ctx context.Context, id string, keep []string, order model.HostRun) (f host.Frozen, err error) {
	if id == "" { // a version may just have been withheld; a run's own record is later than that
		if err := a.Cluster.ReadIndex(ctx); err != nil {
			return f, err
		}
	}
	list, err := a.inventory.ShareWithheld(ctx)
	if err != nil {
		return f, err
	}
	if order.Offline {
		f, err = a.freezeDebs(ctx, id, keep)
	} else {
		f, err = a.System.Freeze(ctx, id, keep, order)
	}
	if err != nil || len(list) == 0 {
		return f, err
	}
	return f, a.System.Withhold(ctx, id, list, f.Packages) // an older root helper has ignored the list
}

// leaveOutWithheld takes the versions that were withheld since the run's start out of this host's patch.
func (t *turn) leaveOutWithheld(ctx context.Context) error {
	if t.needs.Installing || len(t.needs.Changed) > 0 {
		return nil
	}
	p, err := t.Ledger().Look()
	if err != nil {
		return err
	}
	up := p.ByID(t.Upgrade.ID)
	if up == nil || len(up.Withheld) == 0 {
		return nil
	}
	return step.FinalIfRefused(t.System.Withhold(ctx, patchID(up), up.Withheld, t.work.Packages))
}
