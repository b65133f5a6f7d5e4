package turn

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// compareClients repeats the client checks of this host's healthy instances, and returns the services with a loss.
// Those with a loss to blame them for become unhealthy.
func (a *Agent) compareClients(ctx context.Context, q agent.Comparison) (unserved []string, err error) {
	services, err := a.Host.Services(ctx)
	for _, s := range services {
		if s.Recipe == "" {
			continue
		}
		answer, err := a.monitor.AskHost(ctx, a.Self.ID, s.Timeout, agent.ProbeQuestion{Service: s.Name, Clients: q})
		if err != nil {
			return nil, err
		}
		if answer.LostClients != "" {
			unserved = append(unserved, s.Name)
		}
	}
	return unserved, err
}

// verifyServices returns an error unless all instances are healthy, and those that the run has judged still serve their clients.
func (a *Agent) verifyServices(ctx context.Context, up *model.Upgrade) error {
	if up.Member(a.Self.ID).Step == model.StepDone {
		if _, err := a.compareClients(ctx, agent.AfterTurn(up.ID)); err != nil {
			return err
		}
	}
	_, _, err := a.monitor.ProbeAll(ctx)
	return err
}

// unservedSincePatch returns the services that have stopped serving since a patch, and manifest.OwnTest if that is lost, so that the
// undo begins with them. As in a bake, only an instance's own failure makes it unhealthy. A dry run changes nothing.
func (a *Agent) unservedSincePatch(ctx context.Context, order model.HostRun, dryRun bool) ([]string, error) {
	if order.UndoOf == "" { // only the undo of a run accepts unhealthy hosts by itself
		return nil, nil
	}
	q := agent.Comparison{Run: order.UndoOf}
	if !dryRun {
		q.Blame = []manifest.CheckResult{manifest.CheckFailed}
	}
	unserved, err := a.compareClients(ctx, q)
	if err != nil {
		return nil, err
	}
	failure, err := a.monitor.LostOwnTest(ctx, order.UndoOf)
	if failure != "" {
		unserved = append(unserved, manifest.OwnTest)
	}
	return unserved, err
}

// illBeforeUndo returns the unhealthy services of an undo's hosts, by member. The reports lack a loss of clients that no check has met yet.
func (a *Agent) illBeforeUndo(ctx context.Context, p ledger.Picture, up *model.Upgrade) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, agent.CommandLimit/2)
	defer cancel()
	unserved := func(id string, in model.Instance) bool {
		q := agent.ProbeQuestion{Service: in.Service, Clients: agent.Comparison{Run: up.Archive.Hosts.UndoOf}}
		answer, err := a.monitor.AskHost(ctx, id, in.Timeout, q)
		return err == nil && (answer.Unserved || answer.LostClients != "")
	}
	return local.AskAll(p.Members, func(id string) (ill []string, keep bool) {
		if up.Member(id) == nil {
			return nil, false
		}
		for _, in := range p.Members[id].Services {
			if !in.Healthy || unserved(id, in) {
				ill = append(ill, in.Service)
			}
		}
		return ill, true
	})
}

// clientFindings names the steps of a client that the hosts with a turn cannot try.
func (a *Agent) clientFindings(ctx context.Context, p ledger.Picture, up *model.Upgrade, rows []model.Progress) []model.Finding {
	if up.Archive.Hosts.Undo {
		return nil
	}
	busy := map[string]bool{}
	for _, row := range rows {
		busy[row.ID] = !patch.Kind.Idle(row)
	}
	return a.monitor.ClientFindings(ctx, p.Only(busy).Members)
}
