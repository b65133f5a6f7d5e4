package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// tidy cleans up outside of a turn: it resumes an interrupted switch, runs a pending undrain, and removes
// unused trees.
func (a *Agent) tidy(ctx context.Context, in *instance, s host.Service) {
	if !in.busy.TryLock() {
		return
	}
	defer in.busy.Unlock()
	err := errors.Join(a.resume(ctx, s), a.settle(ctx, in, s.Name), a.prune(ctx, s))
	issue := ""
	if err != nil && ctx.Err() == nil {
		issue = ledger.Brief(err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	// Update the issue only when its kind changes. A command's output may differ each time, and would cause a
	// write to the record each time.
	if drained := errors.Is(err, errStaysDrained); (issue == "") != (in.untidy == "") || drained != in.staysDrained {
		in.staysDrained = drained
		if in.untidy = issue; issue != "" {
			a.Log.Warn("could not clean up after a service's turn", "service", s.Name, "error", err)
		}
		a.Wake()
	}
}

func (a *Agent) resume(ctx context.Context, s host.Service) error {
	if !s.Switching {
		return nil
	}
	if now, err := a.service(ctx, s.Name); err != nil || !now.Switching { // s was read before the instance was locked
		return err
	}
	a.Log.Info("finishing an interrupted version switch", "service", s.Name)
	if j, err := a.readJournal(s.Name); err == nil { // settle reports the error
		a.noteResumed(s.Name, &j)
	}
	return resultError(a.Host.Resume(ctx, s.Name))
}

var errStaysDrained = errors.New("stays drained until it is healthy")

// settle runs the pending after-start and undrain of a turn that is over, and removes its journal. An unhealthy
// instance stays drained.
func (a *Agent) settle(ctx context.Context, in *instance, service string) error {
	j, err := a.readJournal(service)
	if err != nil || j.Turn == "" {
		return err
	}
	if over, err := a.turnOver(ctx, service); !over {
		return err
	}
	if whole, err := a.readHostJournal(); err != nil || slices.Contains(whole.Stopped, service) { // tidyHost runs its after-start first
		return err
	}
	if j.AfterStart {
		if err := a.runCurrent(ctx, service, manifest.AfterStart); err != nil {
			return fmt.Errorf("the after-start command of %s failed, and will be retried: %w", service, err)
		}
		j.AfterStart = false
		if err := a.writeJournal(service, j); err != nil {
			return err
		}
	}
	if j.Undrain != "" {
		if err := a.mayUndrain(ctx, in, service); err != nil {
			return err
		}
		if err := resultError(a.Host.Run(ctx, service, j.Undrain, manifest.Undrain)); err != nil {
			return fmt.Errorf("%s is still drained, because its undrain command failed (it will be retried): %w", service, err)
		}
	}
	return durable.Remove(a.journalPath(service))
}

// mayUndrain returns an error unless an instance is healthy and its host is repaired.
func (a *Agent) mayUndrain(ctx context.Context, in *instance, service string) error {
	unhealthy := fmt.Errorf("%s %w", service, errStaysDrained)
	a.mu.Lock()
	healthy := in.state.Healthy
	a.mu.Unlock()
	if !healthy {
		return unhealthy
	}
	if err := a.checkRepaired(ctx, in, service); err != nil {
		return err
	}
	// If the turn failed before its health check, the last probe may be older than the stop.
	r, err := a.observe(ctx, service)
	if err == nil && !r.Healthy {
		return unhealthy
	}
	return err
}

// checkRepaired returns an error while the host is worse off than before its last turn. An instance may pass its
// probes and still be useless, as without its data volume.
func (a *Agent) checkRepaired(ctx context.Context, in *instance, service string) error {
	if in.hostFaults == "" || time.Since(in.compared) >= gracePolls*a.Poll {
		faults, err := a.unrepaired(ctx)
		if err != nil {
			return fmt.Errorf("%s stays drained, because its host cannot be checked: %w", service, err)
		}
		in.hostFaults = faults
		in.compared = time.Now()
	}
	if in.hostFaults != "" {
		return fmt.Errorf("%s stays drained: %s: %s", service, in.hostFaults, lossRemedy)
	}
	return nil
}

// turnOver reports whether the cluster's current records show no turn of a service on this host.
func (a *Agent) turnOver(ctx context.Context, service string) (bool, error) {
	return a.confirm(ctx, func(p ledger.Picture) bool {
		up := a.turnRun(p)
		return !a.holdsHost(p) && (up == nil || up.Pass != service)
	})
}

// confirm reports whether the predicate passed as holds is true for the cluster's current records. Without a
// quorum the current records are unknown, and confirm returns false.
func (a *Agent) confirm(ctx context.Context, holds func(ledger.Picture) bool) (bool, error) {
	look := func() (bool, error) {
		p, err := a.ledger.Look()
		return err == nil && holds(p), err
	}
	if over, err := look(); !over {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if a.Cluster.ReadIndex(ctx) != nil {
		return false, nil
	}
	return look()
}

// prune deletes trees that neither the host nor a record needs.
func (a *Agent) prune(ctx context.Context, s host.Service) error {
	if !slices.ContainsFunc(s.Installed, func(image string) bool { return image != s.Image && image != s.Kept }) {
		return nil
	}
	p, err := a.ledger.Look()
	if err != nil {
		return fmt.Errorf("old trees of %s are not removed: read the records: %w", s.Name, err)
	}
	j, err := a.readJournal(s.Name)
	if err != nil || p.Staging != nil {
		return err
	}
	keep := []string{s.Image, s.Kept, j.Undrain}
	for _, prep := range p.Preparations {
		if prep.Service == s.Name {
			keep = append(keep, prep.Image)
		}
	}
	upgrades := slices.Clone(p.Parked)
	for _, up := range p.Runs() {
		upgrades = append(upgrades, *up)
	}
	for _, up := range upgrades {
		if b := up.Archive.Build(s.Name); b != nil {
			keep = append(keep, b.Image)
		}
		for _, row := range up.Members { // keep the tree that a rollback needs: the host itself may no longer keep it after a switch to its kept tree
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
