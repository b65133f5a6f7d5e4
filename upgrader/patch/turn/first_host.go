package turn

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// This file judges the first hosts of a run during its bake.

// pathHostHealth asks a member for its BakeHealth.
const pathHostHealth = "/host/health"

// firstHost is the state of a first host. It has no Cause if the host is known to be well.
type firstHost struct {
	model.BakeWait
	faulty  blameQuestion
	crashes []string
	syncing bool // one of its instances is being rebuilt, or changes its role
	full    bool // one of its instances says that it is full, or limits its clients
}

// checkFirstHosts returns the states of the first hosts, in the order of their rows. Unless askServices is set, it takes the
// instances for healthy.
func (a *Agent) checkFirstHosts(ctx context.Context, p ledger.Picture, up *model.Upgrade, askServices bool) []firstHost {
	rows := spec.FirstHosts(up)
	found := make([]firstHost, len(rows))
	var wg sync.WaitGroup
	for i, row := range rows {
		wg.Go(func() { found[i] = a.checkFirstHost(ctx, p, up, row.ID, askServices) })
	}
	wg.Wait()
	anyFull := slices.ContainsFunc(found, func(h firstHost) bool { return h.full })
	for i, h := range found {
		if h.Cause != model.BakeFault || len(h.faulty.Units) > 0 {
			continue
		}
		turnedAway := anyFull && len(h.faulty.Services) == 0 // a host's own test may lead to the full server
		if turnedAway || lacksPeer(p, h, found) {
			found[i].Cause = model.BakeDisturbed
		}
	}
	return found
}

// lacksPeer reports whether an unhealthy instance may only lack its quorum, because another first host is off, stopped or syncing.
func lacksPeer(p ledger.Picture, h firstHost, all []firstHost) bool {
	for _, other := range all {
		away := other.Cause == model.BakeSilent || other.Cause == model.BakeStopped || other.syncing
		for _, service := range h.faulty.Services {
			in := p.Members[h.Member].Instance(service)
			if away && in != nil && lease.Counterpart(p.Members[other.Member], *in) != nil {
				return true
			}
		}
	}
	return false
}

// checkFirstHost finds out whether a first host is well, and if not, why.
//
// Only BakeFault blames the updates, and it withholds them from every host. So each other explanation comes first: a host
// that is out or silent, a service that a person has stopped or that still starts, a full server, a disturbed neighbour.
func (a *Agent) checkFirstHost(ctx context.Context, p ledger.Picture, up *model.Upgrade, id string, askServices bool) (h firstHost) {
	because := func(cause model.BakeCause, why string) firstHost {
		h.Member, h.Cause, h.Why = id, cause, why
		return h
	}
	estate := p.Estate()
	if l, leased := estate.Of(id); leased {
		return because(model.BakeDisturbed, "it cannot be judged while "+estate.Describe(l))
	}
	if other := patch.HasHost(p.Runs, id); other != nil {
		return because(model.BakeDisturbed, "it cannot be judged until it has recovered from its turn in "+lease.Title(other))
	}
	health, err := a.askHealth(ctx, up, id)
	if err != nil {
		return because(model.BakeSilent, fmt.Sprint("it could not be checked: ", peer.Silence(err)))
	}
	h.crashes = health.Crashes
	h.faulty.Units = health.Units
	h.faulty.Services = health.Services
	var lostClients string // for a cause that may lie elsewhere
	var full string
	var instances []model.Instance
	if askServices || health.Faults != "" { // a full server may explain a fault
		instances = p.Members[id].Services
	}
	for _, in := range instances {
		answer, err := a.monitor.AskHost(ctx, id, in.Timeout, agent.ProbeQuestion{Service: in.Service, Clients: agent.AfterTurn(up.ID)})
		switch {
		case err != nil:
			return because(model.BakeSilent, fmt.Sprint(in.Service, " could not be probed: ", peer.Silence(err)))
		case answer.Full:
			full = in.Service + " is full, or limits its clients: " + answer.Reason
		case answer.Healthy && answer.TurnsAway:
			full = in.Service + ": " + answer.LostClients
		case answer.Healthy && answer.LostClients != "":
			lostClients = in.Service + ": " + answer.LostClients
		case answer.Healthy:
		case answer.StoppedByHand:
			health.Stopped = in.Service + " was stopped"
			health.ToStart = answer.Unit
		case answer.Syncing && !answer.Crashed:
			health.Unsure = in.Service + " is not ready yet: " + answer.Reason
			h.syncing = true
		case answer.Recovering, answer.Starting && !answer.Crashed:
			health.Unsure = in.Service + " is not healthy: " + answer.Reason
		default:
			health.Faults = in.Service + " is not healthy: " + answer.Reason
			h.faulty.Services = local.AppendMissing(h.faulty.Services, in.Service)
		}
	}
	h.full = full != ""
	switch {
	case health.Stopped != "": // other units may need the stopped one
		h.Unit = health.ToStart
		return because(model.BakeStopped, health.Stopped)
	case health.Unsure != "":
		return because(model.BakeDisturbed, health.Unsure)
	case h.full && len(h.faulty.Units)+len(h.faulty.Services) == 0:
		return because(model.BakeDisturbed, full)
	case health.Faults != "" && estate.Disturbed(id):
		return because(model.BakeDisturbed, health.Faults)
	case health.Faults != "":
		return because(model.BakeFault, health.Faults)
	case health.Losses != "" && !up.Options.Accepts(model.IgnoreLosses):
		return because(model.BakeLosses, health.Losses)
	case health.Network != "" && !up.Options.Accepts(model.IgnoreNetwork):
		return because(model.BakeNetwork, health.Network)
	case lostClients != "":
		return because(model.BakeDisturbed, lostClients)
	}
	return because("", "")
}

func (a *Agent) askHealth(ctx context.Context, up *model.Upgrade, id string) (h BakeHealth, err error) {
	err = a.monitor.CallHost(ctx, id, 0, pathHostHealth, up.ID, &h)
	return h, err
}
