package executor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/clientcheck"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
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
		if err := t.Monitor.ExpectClients(ctx, service, t.Upgrade.ID); err != nil {
			return step.FinalIfRefused(err)
		}
	}
	return err
}

// clientLosses holds the failed checks by service.
type clientLosses map[string]clientcheck.List

// culprits returns the services that fail their clients themselves. If there is none, it returns those whose back ends may be the cause.
func (l clientLosses) culprits() (services []string, certain bool) {
	all := slices.Sorted(maps.Keys(l))
	for _, service := range all {
		if len(l[service].With(clientcheck.Failed, clientcheck.Refused)) > 0 {
			services = append(services, service)
		}
	}
	if len(services) == 0 {
		return all, false
	}
	return services, true
}

func (t *Turn) lostClients(ctx context.Context, services []string, blame ...clientcheck.Result) (clientLosses, error) {
	losses := clientLosses{}
	for _, service := range services {
		lost, err := t.Monitor.LostClients(ctx, service, monitor.Comparison{Run: t.Upgrade.ID, Blame: blame})
		if err != nil {
			return nil, step.FinalIfRefused(err)
		}
		if len(lost) > 0 {
			losses[service] = lost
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
	began := time.Now()
	var culprits []string
	failure := t.Await(ctx, limit, "its clients to be served", func() (final bool, err error) {
		losses, err := t.lostClients(ctx, services)
		if err != nil || len(losses) == 0 {
			return true, err
		}
		services = slices.Sorted(maps.Keys(losses))
		var certain bool
		culprits, certain = losses.culprits()
		late := time.Since(began) >= cmp.Or(HealthWaitOf(t.Options), clientPolls*t.Poll)
		return certain && late, step.Failure(culprits[0] + ": " + monitor.DescribeLost(losses[culprits[0]]))
	})
	if !step.IsFailure(failure) {
		return failure
	}
	t.Journal.Ill = local.AppendMissing(t.Journal.Ill, culprits...)
	if _, err := t.lostClients(ctx, culprits, clientcheck.Failures...); err != nil {
		return err
	}
	if _, _, err := t.Monitor.ProbeAll(ctx); step.Retryable(err) { // for the member's report
		return err
	}
	return failure
}
