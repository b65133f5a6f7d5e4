package agent

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// takeOut drains the services, and hands over the leaderships in out.
func (o *outage) takeOut(ctx context.Context, out scope) error {
	if err := o.drainAll(ctx, out.services); err != nil {
		return err
	}
	return o.handOverAll(ctx, out)
}

// drainAll waits for the prepare commands of services, and then drains them.
func (o *outage) drainAll(ctx context.Context, services []string) error {
	var all []host.Service
	for _, service := range services {
		s, err := o.manifestOf(ctx, service)
		if err == nil && defines(s, manifest.Prepare) {
			image := "" // each host's current tree
			if o.only != nil {
				image = o.only.build.Image
			}
			err = o.excuse(ctx, service, o.awaitPrepared(ctx, service, image))
		}
		if err != nil {
			return err
		}
		all = append(all, s)
	}
	for _, s := range all {
		if err := o.excuse(ctx, s.Name, o.handOverFronted(ctx, s)); err != nil {
			return err
		}
		if err := o.drain(ctx, s); err != nil {
			return o.about(s.Name, err)
		}
	}
	return nil
}

// excuse drops a failure to take an unhealthy instance out, which must not block its own repair.
func (o *outage) excuse(ctx context.Context, service string, err error) error {
	if o.isOnly(service) && o.only.before.Healthy[o.Self.ID] {
		return err
	}
	return o.unlessUnhealthy(ctx, service, err)
}

// unlessUnhealthy returns err, unless it is a failure and the service's instance is unhealthy.
func (a *Agent) unlessUnhealthy(ctx context.Context, service string, err error) error {
	if isFailure(err) {
		if r, probeErr := a.probe(ctx, service); probeErr == nil && !r.Healthy {
			return nil
		}
	}
	return err
}

// drain runs a service's drain command, after noting that its undrain is owed.
func (o *outage) drain(ctx context.Context, s host.Service) (err error) {
	if !defines(s, manifest.Drain) && !defines(s, manifest.Undrain) {
		return nil
	}
	var own reading
	if o.only == nil {
		if own, err = o.probe(ctx, s.Name); err != nil || slices.Contains(o.journal.Drained, s.Name) && !o.servesAnew(own) {
			return err
		}
		in := o.instance(s.Name)
		in.busy.Lock()
		defer in.busy.Unlock()
	}
	if err := o.oweUndrain(s.Name, s.Image); err != nil {
		return err
	}
	err = o.at("drain", func() error { return o.command(ctx, s, manifest.Drain) })
	if err := o.excuse(ctx, s.Name, err); err != nil || o.only != nil {
		return err
	}
	if o.journal.Processes == nil {
		o.journal.Processes = map[string]string{}
	}
	o.journal.Processes[s.Name] = own.Process
	o.journal.Drained = appendMissing(o.journal.Drained, s.Name)
	return o.save()
}

// servesAnew reports whether an instance was started since its drain, as by a maintainer script.
func (o *outage) servesAnew(r reading) bool {
	process, drained := o.journal.Processes[r.Service]
	return drained && r.Process != process && (r.Healthy || r.Serves)
}

// oweUndrain sets Undrain in the journal of a service.
func (o *outage) oweUndrain(service, image string) error {
	switch {
	case o.only != nil:
		o.only.journal.Undrain = image
		return o.only.save()
	case image == "":
		return durable.Remove(o.journalPath(service))
	}
	return o.writeJournal(service, journal{Turn: o.journal.Key, Undrain: image})
}

// undrain runs the pending undrains of the outage's services, and repeats a failing one until its timeout.
func (o *outage) undrain(ctx context.Context) error {
	services, err := o.Host.Services(ctx)
	if o.only != nil {
		services = []host.Service{{Name: o.only.build.Name, Timeout: o.only.build.Timeout}}
	}
	for _, s := range slices.Backward(services) {
		err := o.await(ctx, s.Timeout, "the undrain of "+s.Name, func() (bool, error) { return false, o.undrainOne(ctx, s.Name) })
		if err != nil {
			return o.about(s.Name, err)
		}
	}
	return err
}

func (o *outage) undrainOne(ctx context.Context, service string) error {
	j, err := o.readJournal(service)
	if err != nil || j.Undrain == "" {
		return err
	}
	err = o.at("undrain", func() error {
		return finalIfRefused(resultError(o.Host.Run(ctx, service, j.Undrain, manifest.Undrain)))
	})
	if err != nil {
		return err
	}
	return o.oweUndrain(service, "")
}
