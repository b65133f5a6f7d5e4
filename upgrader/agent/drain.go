package agent

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// TakeOut drains the services, and hands over the leaderships in out.
func (o *Outage) TakeOut(ctx context.Context, out Scope) error {
	if o.Alone(ctx) {
		return o.drainAlone(ctx, out)
	}
	if err := o.drainAll(ctx, out.Services); err != nil {
		return err
	}
	return o.handOverAll(ctx, out)
}

// drainAll waits for the prepare commands of services, and then drains them.
func (o *Outage) drainAll(ctx context.Context, services []string) error {
	if err := o.brokenPath(ctx); err != nil {
		return err
	}
	var all []host.Service
	for _, service := range services {
		s, err := o.manifestOf(ctx, service)
		if err == nil && local.Defines(s, manifest.Prepare) {
			image := "" // each host's current tree
			if o.only != nil {
				image = o.only.Build.Image
			}
			err = o.excuse(ctx, service, o.AwaitPrepared(ctx, service, image))
		}
		if err != nil {
			return err
		}
		all = append(all, s)
	}
	for _, s := range all {
		if err := o.excuse(ctx, s.Name, o.drainPartners(ctx, s.Name)); err != nil {
			return err
		}
		if err := o.excuse(ctx, s.Name, o.handOverFronted(ctx, s)); err != nil {
			return err
		}
		if err := o.drainOrReturn(ctx, s); err != nil {
			return o.about(s.Name, err)
		}
	}
	return nil
}

// drainOrReturn is drain. If that fails to pass virtual addresses on, they come back, and the outage does not try again.
func (o *Outage) drainOrReturn(ctx context.Context, s host.Service) error {
	held, err := o.heldAddresses(ctx, s)
	if err != nil {
		return err
	}
	if held == 0 {
		return o.drain(ctx, s)
	}
	tested, _ := o.peerTests(ctx, s.Name)
	err = o.drain(ctx, s)
	if err == nil {
		err = o.compareAfterMove(ctx, s.Name, tested)
	}
	if step.IsFailure(err) && ctx.Err() == nil {
		return o.breakPath(ctx, journal.Path{Service: s.Name, Broken: err.Error(), Addresses: held})
	}
	return err
}

// drainPartners takes a proxy out of its balancer, by the drain of the service that the balancer checks.
func (o *Outage) drainPartners(ctx context.Context, service string) error {
	partners, err := o.PartnersOf(ctx, service)
	if err != nil {
		return err
	}
	for _, s := range partners.Checked {
		if err := o.drain(ctx, s); err != nil {
			return o.about(s.Name, err)
		}
	}
	return nil
}

// excuse drops a failure to take an unhealthy instance out, which must not block its own repair.
func (o *Outage) excuse(ctx context.Context, service string, err error) error {
	if o.isOnly(service) && o.only.Before.Healthy[o.Self.ID] {
		return err
	}
	return o.Monitor.UnlessUnhealthy(ctx, service, err)
}

// drain runs a service's drain command, after noting that its undrain is owed.
func (o *Outage) drain(ctx context.Context, s host.Service) (err error) {
	if !local.Defines(s, manifest.Drain) && !local.Defines(s, manifest.Undrain) {
		return nil
	}
	var own Reading
	if o.only == nil {
		if own, err = o.Monitor.Probe(ctx, s.Name); err != nil || slices.Contains(o.Journal.Drained, s.Name) && !o.ServesAnew(own) {
			return err
		}
	}
	if !o.isOnly(s.Name) {
		defer o.Monitor.Reserve(s.Name)()
	}
	if err := o.oweUndrain(s.Name, s.Image); err != nil {
		return err
	}
	err = o.at("drain", func() error { return o.Command(ctx, s, manifest.Drain) })
	if step.IsFailure(err) && recipe.Balances(s.Recipe) && o.awaitsUndo(o.Self.ID, s.Name) { // the other hosts may have the same build
		err = o.warn(ctx, s.Name+" is undone without its drain: "+ledger.Brief(err))
	}
	if err := o.excuse(ctx, s.Name, err); err != nil || o.only != nil {
		return err
	}
	if o.Journal.Processes == nil {
		o.Journal.Processes = map[string]string{}
	}
	o.Journal.Processes[s.Name] = own.Process
	o.Journal.Drained = local.AppendMissing(o.Journal.Drained, s.Name)
	return o.Save()
}

// DrainOne repeats the drain command of a service.
func (o *Outage) DrainOne(ctx context.Context, service string) error {
	s, err := o.manifestOf(ctx, service)
	if err != nil {
		return err
	}
	return o.drain(ctx, s)
}

// ServesAnew reports whether an instance was started since its drain, as by a maintainer script.
func (o *Outage) ServesAnew(r Reading) bool {
	process, drained := o.Journal.Processes[r.Service]
	return drained && r.Process != process && (r.Healthy || r.Serves)
}

// oweUndrain sets Undrain in the journal of a service.
func (o *Outage) oweUndrain(service, image string) error {
	switch {
	case o.isOnly(service):
		o.only.Journal.Undrain = image
		o.only.Journal.Drained = o.only.Before.ByMember[o.Self.ID].Process
		return o.Save()
	case image == "":
		return durable.Remove(o.Journals().ServicePath(service))
	case o.only != nil:
		return o.Journals().WriteService(service, journal.Service{Turn: o.TurnKey(o.Upgrade), Undrain: image})
	}
	return o.Journals().WriteService(service, journal.Service{Turn: o.Journal.Key, Undrain: image})
}

// Undrain runs the pending undrains of the outage's services, and repeats a failing one until its timeout.
func (o *Outage) Undrain(ctx context.Context) error {
	services, err := o.undrainOrder(ctx)
	for _, s := range services {
		if o.deferred(s.Name) || s.Held { // a held service is undrained after its next start
			continue
		}
		err := o.Await(ctx, s.Timeout, "the undrain of "+s.Name, func() (bool, error) { return false, o.UndrainOne(ctx, s.Name) })
		if err != nil {
			return o.about(s.Name, err)
		}
	}
	return err
}

// undrainOrder returns the services that the outage may have drained. Those that bring a balancer's clients back come last.
func (o *Outage) undrainOrder(ctx context.Context) ([]host.Service, error) {
	if o.only != nil {
		own := []host.Service{{Name: o.only.Build.Name, Timeout: o.only.Build.Timeout}}
		partners, err := o.PartnersOf(ctx, o.only.Build.Name)
		return append(own, partners.Checked...), err
	}
	all, err := o.Host.Services(ctx)
	var first, last []host.Service
	for _, s := range slices.Backward(all) {
		if recipe.SteersBalancer(s.Recipe) {
			last = append(last, s)
		} else {
			first = append(first, s)
		}
	}
	return append(first, last...), err
}

// UndrainOne runs the pending undrain of a service once.
func (o *Outage) UndrainOne(ctx context.Context, service string) error {
	j, err := o.Journals().ReadService(service)
	if err != nil || j.Undrain == "" {
		return err
	}
	err = o.at("undrain", func() error {
		return step.FinalIfRefused(step.ResultError(o.Host.Run(ctx, service, j.Undrain, manifest.Undrain)))
	})
	if err != nil {
		return err
	}
	return o.oweUndrain(service, "")
}
