package agent

import (
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file tells an operator between runs which client checks have worked, and fail now. Only a question repeats them, so an idle
// host pays nothing. They leave the instance healthy, because a person may have changed a password.

// pathClientFaults asks a member for the descriptions of such checks, by service, and for the failure of manifest.OwnTest.
const pathClientFaults = "/service/client-faults"

const (
	// reviewPolls is how long a passed check is trusted, in units of Config.Poll.
	reviewPolls = 60
	// reviewLimit is how long an operator waits for the checks. By default, one that hangs ends after 5 s.
	reviewLimit = 15 * time.Second
)

// review says when the checks of an instance have last run.
type review struct {
	listed  bool   // all have run since this process began
	files   string // Config.Stamp at that time
	process string
	at      time.Time
}

// runAll runs all checks of an instance but those in skip, and records those that work.
func (mon *Monitor) runAll(ctx context.Context, s host.Service, j *journal.Clients, skip ...manifest.ClientCheck) (manifest.CheckReport, error) {
	in := mon.instance(s.Name)
	now := mon.settingOf(in)
	report, err := mon.runChecks(ctx, s, nil, manifest.CheckList(skip).Names()...)
	if err != nil {
		return report, err
	}
	in.clients.review.listed = true
	in.clients.review.files = now.files
	switch {
	case report.Unsupported:
		j.Worked = nil
	case report.Unknown == "":
		j.Worked = j.Worked.Where(report.Checks.Union(skip).Has).Union(report.Checks.With(manifest.CheckPassed))
	}
	return report, nil
}

// listChecks calls runAll, unless that has run since the last change of the services' files. It repeats no costly check.
func (mon *Monitor) listChecks(ctx context.Context, s host.Service, j *journal.Clients) error {
	in := mon.instance(s.Name)
	if r := in.clients.review; r.listed && r.files == mon.settingOf(in).files {
		return nil
	}
	report, err := mon.runAll(ctx, s, j, j.Worked.Where(func(c manifest.ClientCheck) bool { return c.Costly })...)
	noteVarying(j, report.Checks)
	return err
}

// learnOnce starts learnClients once for each state of the services' files. Only poll calls it, and holds mon.mu.
func (mon *Monitor) learnOnce(ctx context.Context, in *instance, s host.Service) {
	learnt := in.learntAt != nil && *in.learntAt == mon.stamp
	if s.Recipe != "" && !learnt {
		in.learntAt = new(mon.stamp)
		go mon.learnClients(ctx, s.Name)
	}
}

// learnClients finds the checks that work at an idle instance, so that a failure is known for a loss even before the first run.
func (mon *Monitor) learnClients(ctx context.Context, service string) {
	err := mon.withClients(ctx, service, func(s host.Service, j *journal.Clients) error {
		for _, f := range mon.instance(service).clients.failures {
			if f.Result == manifest.CheckRefused && time.Since(f.at) < refusalPolls*mon.Poll {
				return nil
			}
		}
		return mon.listChecks(ctx, s, j)
	})
	if err != nil && ctx.Err() == nil {
		mon.Log.Warn("could not run the client checks of an idle service", "service", service, "error", err)
	}
}

// reviewClients returns the checks that have worked, and fail now.
func (mon *Monitor) reviewClients(ctx context.Context, service string) (failed manifest.CheckList, err error) {
	err = mon.withClients(ctx, service, func(s host.Service, j *journal.Clients) error {
		if err := mon.listChecks(ctx, s, j); err != nil {
			return err
		}
		in := mon.instance(service)
		last, process := &in.clients.review, mon.settingOf(in).process
		outdated := last.process != process || time.Since(last.at) >= reviewPolls*mon.Poll
		due := j.Worked.Where(func(c manifest.ClientCheck) bool {
			_, hasFailed := in.clients.failures[c.Name()]
			return !c.Costly && !c.Optional && (outdated || hasFailed)
		})
		checks, err := mon.repeat(ctx, s, due)
		if err == nil && outdated {
			last.process = process
			last.at = time.Now()
		}
		failed = checks.With(manifest.CheckFailures...)
		return err
	})
	return failed, err
}

// WorkingChecks returns the client checks of an instance that passed when they last ran. It first reviews them, unless the instance is
// unhealthy or its host is out.
func (mon *Monitor) WorkingChecks(ctx context.Context, service string) (working manifest.CheckList, err error) {
	p, err := mon.Look()
	if err != nil {
		return nil, err
	}
	ctx = context.WithoutCancel(ctx) // a refused password must be remembered
	if _, out := p.Estate().Of(mon.Self.ID); !out && mon.WasHealthy(service) {
		if _, err := mon.reviewClients(ctx, service); err != nil {
			return nil, err
		}
	}
	err = mon.withClients(ctx, service, func(_ host.Service, j *journal.Clients) error {
		working = j.Worked.Where(func(c manifest.ClientCheck) bool {
			_, hasFailed := mon.instance(service).clients.failures[c.Name()]
			return !hasFailed
		})
		return nil
	})
	return working, err
}

func (mon *Monitor) answerClientFaults(ctx context.Context, _ struct{}) (map[string]string, error) {
	p, err := mon.Look()
	if err != nil {
		return nil, err
	}
	if _, out := p.Estate().Of(mon.Self.ID); out { // a turn has its own comparison
		return nil, nil
	}
	ctx = context.WithoutCancel(ctx) // a refused password must be remembered; the checks have their own limit
	healthy := map[string]bool{manifest.OwnTest: true}
	all, _ := mon.Instances()
	for _, in := range all {
		if in.Healthy {
			healthy[in.Service] = true
		}
	}
	return local.AskAll(healthy, func(service string) (string, bool) {
		if service == manifest.OwnTest {
			failure := mon.ReviewOwnTest(ctx, reviewPolls)
			return failure, failure != ""
		}
		failed, err := mon.reviewClients(ctx, service)
		if err != nil {
			return uncheckedClients(err), true
		}
		return "its clients were served earlier, but now " + failed.String() + "; " + lostRemedy(service, failed), len(failed) > 0
	}), nil
}

func uncheckedClients(err error) string {
	return "its client checks could not run: " + ledger.Brief(err)
}

// ClientFaults describes the client checks of a member that have worked and fail now, by service.
func (mon *Monitor) ClientFaults(ctx context.Context, m model.Member) (faults map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, reviewLimit)
	defer cancel()
	err := mon.Cluster.Call(ctx, m.ID, pathClientFaults, struct{}{}, &faults)
	if err == nil {
		return faults
	}
	faults = map[string]string{}
	for _, in := range m.Services {
		faults[in.Service] = uncheckedClients(err)
	}
	return faults
}
