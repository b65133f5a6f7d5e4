package baseline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// This file holds up a run without a bake, if a host that went first has lost parts of its network.

// pathHostLosses asks a member for its unaccepted losses in the run with an ID.
const pathHostLosses = "/host/losses"

func (k *Keeper) unacceptedLosses(ctx context.Context, run string) ([]string, error) {
	w, now, err := k.tidyWatches(ctx)
	if err != nil {
		return nil, err
	}
	p, err := k.Ledger().Look()
	if k.hasNewFix(p.ByID(run)) { // the losses of earlier runs are not its fault
		w.Lost = nil
		maps.DeleteFunc(w.Runs, func(id string, _ *watch) bool { return id != run })
	}
	return w.losses(now), err
}

// hasNewFix reports whether this host has had its turn in a patch of named packages that is not a repetition. up may be nil.
func (k *Keeper) hasNewFix(up *model.Upgrade) bool {
	if !hostrun.Is(up) || len(up.Archive.Hosts.Packages) == 0 || up.Runs > 1 {
		return false
	}
	row := up.Member(k.Self.ID)
	return row != nil && row.Step == model.StepDone
}

// AcceptAdvice follows the losses in the error of CheckLosses. The call for an operator recognizes that wait by it.
const AcceptAdvice = ": to accept that for all hosts, run "

// CheckLosses returns an error if one of the hosts has lost routes, rules or firewall tables that nobody has accepted.
func (k *Keeper) CheckLosses(ctx context.Context, up *model.Upgrade, hosts map[string]model.Member) error {
	ctx, cancel := context.WithTimeout(ctx, faultsLimit)
	defer cancel()
	found := local.AskAll(hosts, func(id string) (string, bool) {
		var lost []string
		err := k.Cluster.Call(ctx, id, pathHostLosses, up.ID, &lost)
		if err != nil && model.KindOf(err) != model.NotFound { // an earlier release keeps no losses
			return hosts[id].Name + " could not be checked: " + ledger.Brief(peer.Silence(err)), true
		}
		return fmt.Sprintf("on %s, %s"+AcceptAdvice+"`%s --ignore network`",
			hosts[id].Name, natural.List(lost, 2), kind.CommandFor(up.ID, "resume")), len(lost) > 0
	})
	if len(found) == 0 {
		return nil
	}
	return errors.New(slices.Min(slices.Collect(maps.Values(found))))
}
