package turn

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// archivePolls is the time between two looks at the archive during a bake, in units of Config.Poll.
const archivePolls = 6 * 3600

// watchArchive records superseded versions while the operator still has time to stop the run.
func (a *Agent) watchArchive(ctx context.Context, up *model.Upgrade) {
	every := min(archivePolls*a.Poll, max(spec.BakeTime(up.Options)/3, InventoryPolls*a.Poll))
	for sleep.For(ctx, every) {
		a.reviewWaiting(ctx, up)
		versions, _ := a.superseded(ctx, up) // endBake names the hosts that cannot tell
		if err := a.recordSuperseded(ctx, up.ID, versions); err != nil && ctx.Err() == nil {
			a.Log.Warn("could not record the superseded versions", "run", up.ID, "error", err)
		}
	}
}

// reviewWaiting has the waiting hosts record their withdrawn updates, for `theseus host updates`. Each looks again at its turn.
func (a *Agent) reviewWaiting(ctx context.Context, up *model.Upgrade) {
	var wg sync.WaitGroup
	for _, row := range up.Members {
		if len(PlannedUpdates(up, row.ID)) == 0 {
			continue
		}
		wg.Go(func() {
			if err := a.monitor.CallHost(ctx, row.ID, planLimit, PathReview, up.RunID(), &host.Review{}); err != nil {
				a.Log.Debug("could not look for withdrawn updates", "member", row.ID, "error", err)
			}
		})
	}
	wg.Wait()
}

func (a *Agent) recordSuperseded(ctx context.Context, id string, versions []string) error {
	p, err := a.Look()
	up := p.ByID(id)
	if err != nil || up == nil || up.Bake == nil || len(versions) == 0 || slices.Equal(versions, up.Bake.Superseded) {
		return err
	}
	bake := model.Bake{Passed: up.Bake.Passed, Superseded: versions, Crashes: up.Bake.Crashes}
	return a.Propose(ctx, fsm.OpRunBake, fsm.RunBake{ID: id, Run: up.Runs, Bake: bake, Note: supersededNote(versions)})
}

func supersededNote(versions []string) string {
	return "the run keeps these versions, which the archive has superseded: " + natural.List(versions, 20)
}

// endBake returns the command that lets the other hosts follow. It names the versions that the archive has superseded
// meanwhile, since a later one may be the fix of a regression.
func (a *Agent) endBake(ctx context.Context, p ledger.Picture, up *model.Upgrade) rollout.Action {
	c := fsm.RunBake{ID: up.ID, Run: up.Runs, Bake: model.Bake{Passed: up.Bake.Passed, Over: true, Crashes: up.Bake.Crashes},
		Note: "the bake is over, and the first hosts are healthy"}
	var unasked []string
	c.Bake.Superseded, unasked = a.superseded(ctx, up)
	if len(c.Bake.Superseded) > 0 {
		c.Note += "; " + supersededNote(c.Bake.Superseded)
	}
	if len(unasked) > 0 {
		c.Note += "; it is unknown whether the archive has later versions for " + rollout.Names(unasked, p.Members)
	}
	return rollout.Action{Op: fsm.OpRunBake, Body: c}
}

// superseded compares the updates of the waiting hosts with a new dry run. unasked holds the members where that failed.
func (a *Agent) superseded(ctx context.Context, up *model.Upgrade) (versions, unasked []string) {
	if order := up.Archive.Hosts; !order.Patch || order.Offline {
		return nil, nil
	}
	settled := func(row model.Progress) bool { return row.Step != model.StepWaiting || row.Host == nil }
	rows := lists.Without(up.Members, settled)
	plans, errs := make([]hostPlan, len(rows)), make([]error, len(rows))
	var wg sync.WaitGroup
	for i, row := range rows {
		wg.Go(func() {
			errs[i] = a.monitor.CallHost(ctx, row.ID, planLimit/3, pathHostPlan, requestOf(up), &plans[i])
		})
	}
	wg.Wait()
	for i, row := range rows {
		if errs[i] != nil {
			unasked = append(unasked, row.ID)
		}
		for _, now := range plans[i].Packages {
			for _, frozen := range row.Host.Packages {
				if frozen.Name == now.Name && frozen.To != now.To {
					versions = append(versions, fmt.Sprintf("%s %s (now %s)", now.Name, frozen.To, now.To))
				}
			}
		}
	}
	slices.Sort(versions)
	return slices.Compact(versions), unasked
}

// installedVersions returns a host's packages as "NAME VERSION", with and without their architectures.
func installedVersions(s model.HostStatus) map[string]bool {
	installed := map[string]bool{}
	for name, version := range s.Installed {
		installed[name+" "+version] = true
		installed[system.BareName(name)+" "+version] = true
	}
	return installed
}
