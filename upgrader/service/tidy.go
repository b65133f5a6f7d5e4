package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Tidy cleans up outside of a turn: it resumes an interrupted switch, runs a pending undrain, and removes
// unused trees. An error of one does not hold up the others.
func (a *Agent) Tidy(ctx context.Context, s host.Service) error {
	if s.Held { // its outage runs the pending commands after the start
		return nil
	}
	return errors.Join(a.resume(ctx, s), a.settle(ctx, s.Name), a.prune(ctx, s))
}

func (a *Agent) resume(ctx context.Context, s host.Service) error {
	if !s.Switching {
		return nil
	}
	if now, err := a.Service(ctx, s.Name); err != nil || !now.Switching { // s was read before the instance was locked
		return err
	}
	a.Log.Info("finishing an interrupted version switch", "service", s.Name)
	if j, err := a.Journals().ReadService(s.Name); err == nil { // settle reports the error
		a.noteResumed(s.Name, &j)
	}
	return step.ResultError(a.Host.Resume(ctx, s.Name))
}

// settle runs the pending after-start and undrain of a turn that is over, and removes its journal. An unhealthy
// instance stays drained.
func (a *Agent) settle(ctx context.Context, service string) error {
	j, err := a.Journals().ReadService(service)
	if err != nil || j.Turn == "" {
		return err
	}
	if over, err := a.turnOver(ctx, service); !over {
		return err
	}
	if whole, err := a.Journals().ReadHost(); err != nil || slices.Contains(whole.Stopped, service) { // TidyHost runs its after-start first
		return err
	}
	if j.AfterStart {
		if err := a.RunCurrent(ctx, service, manifest.AfterStart); err != nil {
			return fmt.Errorf("the after-start command of %s failed, and will be retried: %w", service, err)
		}
		j.AfterStart = false
		if err := a.Journals().WriteService(service, j); err != nil {
			return err
		}
	}
	if j.Undrain != "" {
		if err := a.mayUndrain(ctx, service); err != nil {
			return err
		}
		if err := step.ResultError(a.Host.Run(ctx, service, j.Undrain, manifest.Undrain)); err != nil {
			return fmt.Errorf("%s is still drained, because its undrain command failed (it will be retried): %w", service, err)
		}
	}
	return durable.Remove(a.Journals().ServicePath(service))
}

// mayUndrain returns an error unless an instance is healthy and its host is repaired.
func (a *Agent) mayUndrain(ctx context.Context, service string) error {
	unhealthy := fmt.Errorf("%s %w", service, agent.ErrStaysDrained)
	if !a.monitor.WasHealthy(service) {
		return unhealthy
	}
	partners, err := a.PartnersOf(ctx, service)
	if err != nil {
		return err
	}
	for _, proxy := range partners.Proxies {
		if !a.monitor.WasHealthy(proxy.Name) {
			return fmt.Errorf("the clients of %s come through %s, which %w", service, proxy.Name, agent.ErrStaysDrained)
		}
	}
	if err := a.repaired(ctx, service); err != nil {
		return err
	}
	// If the turn failed before its health check, the last probe may be older than the stop.
	r, err := a.monitor.Observe(ctx, service)
	if err == nil && !r.Healthy {
		return unhealthy
	}
	return err
}

// turnOver reports whether the cluster's current records show no turn of a service or its partners on this host.
func (a *Agent) turnOver(ctx context.Context, service string) (bool, error) {
	partners, err := a.PartnersOf(ctx, service)
	if err != nil {
		return false, err
	}
	return a.ConfirmEnd(ctx, func(p ledger.Picture) bool {
		up := a.TurnRun(p)
		inTurn := up != nil && (up.Pass == service || partners.Has(up.Pass))
		return !a.HoldsHost(p) && !inTurn
	})
}

// prune deletes trees that neither the host nor a record needs.
func (a *Agent) prune(ctx context.Context, s host.Service) error {
	if !slices.ContainsFunc(s.Installed, func(image string) bool { return image != s.Image && image != s.Kept }) {
		return nil
	}
	p, err := a.Look()
	if err != nil {
		return fmt.Errorf("old trees of %s are not removed: read the records: %w", s.Name, err)
	}
	j, err := a.Journals().ReadService(s.Name)
	if err != nil || p.Staging != nil {
		return err
	}
	keep, err := a.earlierTrees(s)
	if err != nil {
		return fmt.Errorf("old trees of %s are not removed: %w", s.Name, err)
	}
	keep = append(keep, s.Image, s.Kept, j.Undrain)
	for _, prep := range p.Preparations {
		if prep.Service == s.Name {
			keep = append(keep, prep.Image)
		}
	}
	for _, owed := range p.ServiceData.Owed {
		if owed.Service == s.Name {
			keep = append(keep, owed.Image)
		}
	}
	for _, attempt := range p.ServiceData.Attempts {
		if attempt.Service == s.Name {
			keep = append(keep, attempt.Image)
		}
	}
	for _, o := range p.Outages() {
		if in := o.Instance(a.Self.ID, s.Name); in != nil {
			keep = append(keep, in.Origin, in.Target)
		}
	}
	upgrades := slices.Clone(p.Parked)
	for _, up := range p.Runs {
		upgrades = append(upgrades, *up)
	}
	for _, up := range upgrades {
		if b := up.Archive.Build(s.Name); b != nil {
			keep = append(keep, b.Image)
		}
		// Keep the tree that a rollback needs: the host itself may no longer keep it after a switch to its kept tree.
		for _, row := range up.Members {
			if row.ID == a.Self.ID && row.Service == s.Name && !up.Completed {
				keep = append(keep, row.Image)
			}
		}
	}
	if !slices.ContainsFunc(s.Installed, func(image string) bool { return !slices.Contains(keep, image) }) {
		return nil
	}
	return a.Host.Prune(ctx, s.Name, keep)
}

// earlierTrees returns the images of the completed releases whose trees this host goes on keeping.
func (a *Agent) earlierTrees(s host.Service) (images []string, err error) {
	releases, err := fsm.Find(a.Records, (*fsm.View).ServiceReleases, s.Name)
	for _, r := range releases {
		if b := r.Archive.Build(s.Name); b != nil && slices.Contains(s.Earlier, b.Image) && !slices.Contains(images, b.Image) {
			images = append(images, b.Image)
		}
	}
	if err != nil || len(images) < 2 {
		return images, err
	}
	return a.Host.Affordable(s.Name, images)
}
