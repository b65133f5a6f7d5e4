package turn

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// RepairPolls is the interval for ReportRepair, in units of Config.Poll.
const RepairPolls = 10

// ReportRepair records that this host is healthy again after it has failed in a run, which then holds nothing up.
func (a *Agent) ReportRepair(ctx context.Context) error {
	p, err := a.Look()
	if err != nil {
		return err
	}
	for _, up := range p.Runs {
		row := up.Member(a.Self.ID)
		if row == nil || !patch.IsPatch(up) || up.Phase != model.PhaseFailed || !patch.Kind.LeftIll(*row) {
			continue
		}
		if fit, err := a.fitAgain(ctx, p, up); err != nil || !fit {
			return err
		}
		c := fsm.UpgradeMember{ID: up.ID, Member: a.Self.ID, Note: a.Self.Name + ": is healthy again"}
		return ledger.IgnoreConflict(a.Propose(ctx, fsm.OpHostRepaired, c))
	}
	return nil
}

// fitAgain reports whether this host serves, and would pass the checks of a run.
func (a *Agent) fitAgain(ctx context.Context, p ledger.Picture, up *model.Upgrade) (bool, error) {
	_, leased := p.Estate().Of(a.Self.ID)
	if leased || slices.ContainsFunc(p.Members[a.Self.ID].Services, isUnhealthy) {
		return false, nil
	}
	if _, _, err := a.monitor.ProbeAll(ctx); err != nil {
		return false, nil
	}
	needs, err := a.System.Needs(ctx, "")
	if err != nil || needs.Installing || needs.Locked != "" {
		return false, err
	}
	found, err := a.ownFindings(ctx, model.HostRun{Patch: up.Archive.Hosts.Patch, Reboot: model.RebootNever})
	accepted := up.Options
	accepted.Ignore = lists.Without(accepted.Ignore, func(name string) bool { return name == model.IgnoreUnhealthy })
	return len(agent.Refusals(found, accepted)) == 0, err
}

func isUnhealthy(in model.Instance) bool { return !in.Healthy }
