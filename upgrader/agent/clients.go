package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file holds a turn to the rule that a client can do after it what it could do before.

// clientPolls is how long a healthy instance may itself fail its clients, in units of Config.Poll, unless the run sets health-wait.
const clientPolls = 60

// judgedServices returns the services whose clients the turn compares.
func (t *Turn) judgedServices(ctx context.Context) (names []string, err error) {
	all, err := t.Host.Services(ctx)
	for _, s := range all {
		inTurn := t.only == nil || t.isOnly(s.Name)
		wasDown := t.deferred(s.Name) || slices.Contains(t.Journal.Down, s.Name) // its health covers the checks that it has lost
		if s.Recipe != "" && inTurn && !wasDown {
			names = append(names, s.Name)
		}
	}
	return names, err
}

// expectClients records what the clients can do, before the turn changes anything.
func (t *Turn) expectClients(ctx context.Context) error {
	services, err := t.judgedServices(ctx)
	for _, service := range services {
		if err := t.expectClientsOf(ctx, service); err != nil {
			return err
		}
	}
	return err
}

// expectClientsOf waits for checks that could run earlier, unless the turn may be a repair. Otherwise it goes on with a warning.
func (t *Turn) expectClientsOf(ctx context.Context, service string) error {
	repairs := slices.Contains(t.Options.Ignore, model.IgnoreUnhealthy) || t.Upgrade.Turn.Back
	return t.Await(ctx, t.clientWait(), "the client checks of "+service, func() (final bool, err error) {
		blind, err := t.Monitor.ExpectClients(ctx, service, t.Upgrade.ID, kind.TakesBack(t.Upgrade))
		switch {
		case err != nil || blind.Why == "":
			return true, step.FinalIfRefused(err)
		case blind.New && !repairs && t.Monitor.WasHealthy(service):
			why := fmt.Sprintf("the client checks of %s no longer run: %s; repair that, or add %s=all to %s/%[1]s.env",
				service, blind.Why, manifest.CheckSkipKey, records.EnvDir)
			return false, step.Blameless(step.Failure(why))
		}
		return true, t.warn(ctx, "only its probe judges "+service+", because no client check could run: "+blind.Why)
	})
}

func (o *Outage) clientWait() time.Duration {
	return cmp.Or(HealthWaitOf(o.Options), clientPolls*o.Poll)
}

// warn adds a warning to the transcript of a turn, and to the result of a host's turn or maintenance.
func (o *Outage) warn(ctx context.Context, warning string) error {
	if slices.Contains(o.Journal.Warnings, warning) {
		return nil
	}
	if o.HasTurn(o.Upgrade) && !o.Alone(ctx) {
		event := fsm.UpgradeEvent{ID: o.Upgrade.ID, Member: o.Self.ID, Note: o.Self.Name + ": warning: " + warning}
		if err := ledger.IgnoreConflict(o.Propose(ctx, fsm.OpUpgradeEvent, event)); err != nil {
			return err
		}
	}
	o.Journal.Warnings = append(o.Journal.Warnings, warning)
	if o.only != nil {
		return nil
	}
	return o.Save()
}

// clientLosses holds the failed checks by service.
type clientLosses map[string]manifest.CheckList

// culprits returns the services that fail their clients themselves. If there is none, it returns those whose back ends may be the cause.
func (l clientLosses) culprits() (services []string, certain bool) {
	all := slices.Sorted(maps.Keys(l))
	for _, service := range all {
		if len(l[service].With(manifest.CheckFailed, manifest.CheckRefused)) > 0 {
			services = append(services, service)
		}
	}
	if len(services) == 0 {
		return all, false
	}
	return services, true
}

// full returns the services that say that they are full or limited. That may also explain the losses of the proxies before them.
func (l clientLosses) full() (services []string) {
	for _, service := range slices.Sorted(maps.Keys(l)) {
		if len(l[service].Full()) > 0 {
			services = append(services, service)
		}
	}
	return services
}

func (t *Turn) lostClients(ctx context.Context, services []string, blame ...manifest.CheckResult) (clientLosses, error) {
	losses := clientLosses{}
	for _, service := range services {
		lost, err := t.Monitor.LostClients(ctx, service, Comparison{Run: t.Upgrade.ID, Blame: blame})
		if err != nil {
			return nil, step.FinalIfRefused(err)
		}
		if len(lost.Checks) > 0 {
			losses[service] = lost.Checks
		}
	}
	return losses, nil
}

// awaitClients waits until every check of expectClients passes again. If one does not, its instance is unhealthy from then on.
func (t *Turn) awaitClients(ctx context.Context) error {
	services, err := t.judgedServices(ctx)
	if err != nil || len(services) == 0 {
		return err
	}
	limit, err := t.job.HealthWait(ctx)
	if err != nil {
		return err
	}
	var culprits, full []string
	var certain, late bool
	compare := func() (final bool, err error) {
		losses, err := t.lostClients(ctx, services)
		if err != nil || len(losses) == 0 {
			return true, err
		}
		services = slices.Sorted(maps.Keys(losses))
		culprits, certain = losses.culprits()
		full = losses.full()
		if !certain && len(full) > 0 {
			return false, step.Failure(full[0] + ": " + losses[full[0]].Full().String())
		}
		return certain && late, step.Failure(culprits[0] + ": " + DescribeLost(losses[culprits[0]]))
	}
	failure := t.Await(ctx, min(limit, t.clientWait()), "its clients to be served", compare)
	if step.IsFailure(failure) && !certain && limit > t.clientWait() {
		late = true
		failure = t.Await(ctx, limit-t.clientWait(), "a back end that may be the cause", compare)
	}
	if !step.IsFailure(failure) {
		return failure
	}
	if !certain && len(full) > 0 {
		t.Journal.Full = local.AppendMissing(t.Journal.Full, full...)
		return fullFailure(failure)
	}
	t.Journal.Ill = local.AppendMissing(t.Journal.Ill, culprits...)
	if _, err := t.lostClients(ctx, culprits, manifest.CheckFailures...); err != nil {
		return err
	}
	if _, _, err := t.Monitor.ProbeAll(ctx); step.Retryable(err) { // for the member's report
		return err
	}
	if err := t.drainAgain(ctx, culprits); step.Retryable(err) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w; then its drain failed: %w", failure, err)
	}
	return failure
}

// drainAgain takes out the instances whose loss has shown only after the undrain. A manifest's own drain would hide that loss again.
func (t *Turn) drainAgain(ctx context.Context, services []string) error {
	for _, service := range services {
		s, err := t.manifestOf(ctx, service)
		if err != nil {
			return err
		}
		j, err := t.Journals().ReadService(service)
		if err != nil {
			return err
		}
		if j.Undrain != "" || s.CustomDrain {
			continue
		}
		t.Journal.Drained = nil
		if err := t.drainPartners(ctx, service); err != nil {
			return err
		}
		if err := t.drain(ctx, s); err != nil {
			return err
		}
	}
	return nil
}
