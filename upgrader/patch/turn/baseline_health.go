package turn

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// BakeHealth is the state of a first host during a bake, apart from the probes of its services.
type BakeHealth struct {
	Faults   string   `json:"faults,omitempty"`   // the losses that are evidence against the patch
	Units    []string `json:"units,omitempty"`    // the units among them
	Services []string `json:"services,omitempty"` // the services among them, which have died twice
	Stopped  string   `json:"stopped,omitempty"`  // describes the units that a person has stopped
	ToStart  string   `json:"to-start,omitempty"` // the name of one of those
	Unsure   string   `json:"unsure,omitempty"`   // why the host cannot be judged yet, as during its boot
	Network  string   `json:"network,omitempty"`  // the lost routes, rules and firewall tables
	Losses   string   `json:"losses,omitempty"`   // all losses that hold the other hosts, if Network lacks some
	Crashes  []string `json:"crashes,omitempty"`  // the IDs of its boots since the turn that have ended without a shutdown
}

// bootPolls is how long the network and the healthy command may take after a boot, in units of Config.Poll.
const bootPolls = 120

// Health compares this host with its baseline for the bake of the run with an ID. A host that had no turn records one now.
func (k *Keeper) Health(ctx context.Context, run string) (BakeHealth, error) {
	now, err := k.System.Condition(ctx)
	if err != nil {
		return BakeHealth{}, err
	}
	p, err := k.currentRecords(ctx)
	if err != nil {
		return BakeHealth{}, err
	}
	up := p.ByID(run)
	if up == nil || k.HoldsHost(p) {
		return BakeHealth{Unsure: "it is out for other work, or the run has ended"}, nil
	}
	earlier, err := k.ranInBake(ctx, up)
	if err != nil {
		return BakeHealth{}, err
	}
	last, err := k.Read()
	if err != nil {
		return BakeHealth{}, err
	}
	services, err := k.Host.Services(ctx)
	if err != nil {
		return BakeHealth{}, err
	}
	if now, err = k.forWatches(ctx, now); err != nil {
		return BakeHealth{}, err
	}
	if now, err = k.forNewWatch(ctx, up, now); err != nil {
		return BakeHealth{}, err
	}
	young := time.Since(k.started) < bootPolls*k.Poll
	w, err := k.changeWatches(now.BootID, func(w *watches) {
		switch one := w.Runs[run]; {
		case one == nil && last.Passed == run: // an earlier release has had the turn
			w.begin(up, last.Turn, last.Before)
		case now.Booting && young:
		case one == nil, one.Start != up.Runs:
			w.begin(up, "", now)
		}
		w.tidy(p, k.Self.ID, now)
		if one := w.Runs[run]; one != nil {
			one.Tally.add(now)
			one.noteSurvivors(now)
		}
	})
	one := w.Runs[run]
	if err != nil || one == nil || one.Start != up.Runs {
		return BakeHealth{Unsure: "it is starting"}, err
	}
	e := baselineEvidence{now: now, before: one.expected(now), justBooted: young && now.BootID != one.Before.BootID}
	e.addLosses()
	e.addDown(earlier)
	e.addDeaths(one.Tally.Deaths, services)
	e.addDamage(networkLosses(ctx, now, one.Before).Where(essential))
	e.addShared(k.newlyShared(ctx, now, one.Before), p)
	lost := w.losses(now)
	if !k.lasting(lost.all()) || now.Booting && young || e.anyStopped() {
		e.unsure = append(e.unsure, lost.all()...)
		lost = held{}
	}
	if len(e.units)+len(e.services) > 0 { // a dead unit may cause the other losses, which must not excuse it
		e.unsure = nil
	}
	return e.health(lost, one.Crashes), nil
}

func (e *baselineEvidence) health(lost held, crashes []string) BakeHealth {
	h := BakeHealth{Faults: natural.List(e.faults, 10), Units: e.units, Services: e.services, Stopped: natural.List(e.stopped, 10),
		ToStart: e.toStart, Unsure: natural.List(e.unsure, 10), Network: natural.List(lost.Network, 10), Crashes: crashes}
	if len(lost.Other) > 0 {
		h.Losses = natural.List(lost.all(), 10)
	}
	return h
}

// lasting reports whether the host has had losses for longer than the reload of a firewall takes.
func (k *Keeper) lasting(lost []string) bool {
	k.watchMu.Lock()
	defer k.watchMu.Unlock()
	if len(lost) == 0 {
		k.lostSince = time.Time{}
		return false
	}
	if k.lostSince.IsZero() {
		k.lostSince = time.Now()
	}
	return time.Since(k.lostSince) >= GracePolls*k.Poll
}

// baselineEvidence sorts the losses of a host by what they say about a patch.
type baselineEvidence struct {
	now, before condition.Condition
	justBooted  bool

	faults, units, services, stopped, unsure []string
	toStart                                  string
}

func (e *baselineEvidence) addLosses() {
	if e.now.Unknown != "" && e.before.Unknown == "" {
		e.unsure = append(e.unsure, e.now.Unknown)
	}
	for _, loss := range e.now.Losses(e.before) {
		was, isUnit := e.before.Units[loss.Name]
		deaths := e.now.Deaths(loss.Name, e.before)
		if was.Restarts > 1 { // it died now and then before the patch too
			deaths = 0
		}
		keepsDying := was.Well && was.Duty == unit.Always && deaths > 1
		recovering := loss.Kind == condition.Settling || loss.Kind == condition.Changing
		switch {
		case loss.Kind == condition.Warning && !keepsDying:
		case e.now.Booting:
			e.unsure = local.AppendMissing(e.unsure, "it is starting or shutting down")
		case stoppedByHand(e.now, loss) && !e.now.Dismissed(loss.Name, e.before): // such a unit cannot simply be started
			e.stopped = append(e.stopped, loss.Text)
			e.toStart = loss.Name
		case recovering && deaths < 2, loss.Kind == condition.Unhealthy && e.disturbed():
			e.unsure = append(e.unsure, loss.Text)
		case isUnit:
			e.units = local.AppendMissing(e.units, loss.Name)
			fallthrough
		default:
			e.faults = append(e.faults, loss.Text)
		}
	}
}

func (e *baselineEvidence) addDamage(lost condition.Parts) {
	for _, text := range lost.Texts() {
		if e.disturbed() || lost[text].Learnt {
			e.unsure = append(e.unsure, text)
		} else {
			e.faults = append(e.faults, text)
		}
	}
}

// disturbed reports whether a boot or a stopped unit may explain a loss that belongs to no unit.
func (e *baselineEvidence) disturbed() bool { return e.now.Booting || e.justBooted || e.anyStopped() }

// anyStopped also covers the registered services.
func (e *baselineEvidence) anyStopped() bool {
	return len(e.stopped) > 0 || slices.ContainsFunc(e.now.Managed, func(name string) bool {
		return e.before.Units[name].Well && e.now.Stops[name] == unit.Asked
	})
}
