package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file ends the outage of a host from which Theseus is being uninstalled.

// waitLimit bounds the repeats of each step, because the package manager waits meanwhile.
const waitLimit = 2 * time.Minute

// owed is the work that a turn or a maintenance has left for a service.
type owed struct {
	host.Service
	started bool   // its after-start command is due
	undrain string // the image whose undrain command is due, or ""
}

// RestoreServices starts and undrains the services that are out. No failure holds up a later step, since nothing will repeat it.
// The member must be stopped. Its journals are only read, so that it can resume its maintenance after a reinstallation.
func RestoreServices(ctx context.Context, c *local.Config) error {
	services, err := c.Host.Services(ctx)
	if err != nil {
		return err
	}
	whole, err := c.Journals().ReadHost()
	errs := []error{err}
	slices.SortStableFunc(services, func(a, b host.Service) int { // the reverse of the stops
		return cmp.Compare(slices.Index(whole.Stopped, b.Name), slices.Index(whole.Stopped, a.Name))
	})
	var all []owed
	for _, s := range services {
		one, err := owedTo(s, c.Journals(), whole)
		all = append(all, one)
		errs = append(errs, err, one.start(ctx, c))
	}
	for _, one := range all {
		if one.started || one.undrain != "" {
			errs = append(errs, one.awaitHealth(ctx, c))
			errs = append(errs, one.admitClients(ctx, c))
		}
	}
	return errors.Join(errs...)
}

func owedTo(s host.Service, dir journal.Dir, whole journal.Host) (owed, error) {
	j, err := dir.ReadService(s.Name)
	if s.Held { // it cannot start, so it stays drained
		return owed{Service: s}, err
	}
	started := j.AfterStart || slices.Contains(whole.Stopped, s.Name) || slices.Contains(whole.Started, s.Name)
	return owed{Service: s, started: started, undrain: j.Undrain}, err
}

// start asks for every service, because root's own records say whether Theseus has stopped it.
func (o owed) start(ctx context.Context, c *local.Config) error {
	if o.Switching {
		if err := step.ResultError(c.Host.Resume(ctx, o.Name)); err != nil {
			return fmt.Errorf("finish the restart of %s: %w", o.Name, err)
		}
	}
	if err := step.ResultError(c.System.Start(ctx, o.Name)); err != nil {
		return fmt.Errorf("start %s: %w", o.Name, err)
	}
	if o.Held {
		c.Log.Warn("a service stays stopped, because its data may not fit its version", "service", o.Name, "version", o.Version)
	}
	if !o.started {
		return nil
	}
	return o.repeat(ctx, c, "run the after-start of", func() error { return c.RunCurrent(ctx, o.Name, manifest.AfterStart) })
}

func (o owed) awaitHealth(ctx context.Context, c *local.Config) error {
	c.Log.Info("bringing a service back", "service", o.Name, "limit", o.limit())
	return o.repeat(ctx, c, "wait for the health of", func() error {
		p, err := c.Host.Probe(ctx, o.Name)
		if err == nil && !p.Healthy {
			return errors.New(p.Reason)
		}
		return err
	})
}

func (o owed) admitClients(ctx context.Context, c *local.Config) error {
	if o.undrain == "" {
		return nil
	}
	return o.repeat(ctx, c, "undrain", func() error { return step.ResultError(c.Host.Run(ctx, o.Name, o.undrain, manifest.Undrain)) })
}

func (o owed) limit() time.Duration { return min(o.Timeout, waitLimit) }

// repeat calls try until it succeeds, or the limit has passed.
func (o owed) repeat(ctx context.Context, c *local.Config, what string, try func() error) error {
	for deadline := time.Now().Add(o.limit()); ; {
		err := try()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) || !sleep.For(ctx, c.Poll) {
			return fmt.Errorf("%s %s: %w", what, o.Name, err)
		}
	}
}
