package monitor

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/service/clientcheck"
	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file compares what the clients of an instance can do with what they could do before a turn. The checks log in, so only turns,
// bakes and operators' questions run them. A probe repeats only the checks that are recorded as lost.

// clients is the state of an instance's client checks.
type clients struct {
	sync.Mutex // held while checks run
	failures   map[string]failure
	notes      notes
}

// withClients calls do with the record of a recipe's service, and stores its changes. Other services have no checks.
func (mon *Monitor) withClients(ctx context.Context, service string, do func(host.Service, *journal.Clients) error) error {
	s, err := mon.Service(ctx, service)
	if err != nil || s.Recipe == "" {
		return err
	}
	c := &mon.instance(service).clients
	c.Lock()
	defer c.Unlock()
	old, err := mon.Journals().ReadClients(service)
	if err != nil {
		return err
	}
	j := journal.Clients{Before: slices.Clone(old.Before), Lost: old.Lost}
	if err := do(s, &j); err != nil {
		return err
	}
	if reflect.DeepEqual(j, old) {
		return nil
	}
	return journal.Write(mon.Journals().ClientsPath(service), j)
}

// keptRuns is the number of runs whose checks an instance remembers, besides those of open runs.
const keptRuns = 4

// ExpectClients records the checks that pass now, before a run changes the host. Those that an earlier turn has lost are expected too.
func (mon *Monitor) ExpectClients(ctx context.Context, service, run string) error {
	return mon.withClients(ctx, service, func(s host.Service, j *journal.Clients) error { return mon.expect(ctx, s, j, run) })
}

func (mon *Monitor) expect(ctx context.Context, s host.Service, j *journal.Clients, run string) error {
	passed, err := mon.passing(ctx, s)
	if err != nil {
		return err
	}
	p, err := mon.Ledger().Look()
	if err != nil {
		return err
	}
	next := journal.ClientsBefore{Run: run, Checks: passed.Union(j.Lost)}
	var kept []journal.ClientsBefore
	for i, old := range j.Before {
		switch {
		case old.Run == run:
			next.Checks = next.Checks.Union(old.Checks)
		case len(j.Before)-i < keptRuns, p.ByID(old.Run) != nil:
			kept = append(kept, old)
		}
	}
	j.Before = append(kept, next)
	return nil
}

// passing returns the checks that pass in one of two tries. A single slow answer must not take a check out of a whole run.
func (mon *Monitor) passing(ctx context.Context, s host.Service) (passed clientcheck.List, err error) {
	var report clientcheck.Report
	for range 2 {
		report, err = mon.runChecks(ctx, s, nil)
		passed = passed.Union(report.Checks.With(clientcheck.Passed))
		failed := report.Checks.With(clientcheck.Failed, clientcheck.Unreached).Where(func(c clientcheck.Check) bool { return !c.Optional })
		if err != nil || report.Unknown == "" && len(failed) == 0 {
			return passed, err
		}
	}
	mon.Log.Warn("some client checks will not count in this run", "service", s.Name, "reasons", report.Notes())
	return passed, nil
}

// Comparison asks for the checks that had passed before a run, and now fail.
type Comparison struct {
	Run string `json:"run,omitempty"` // the last turn stands in for one that is not on record
	// Blame holds the results that are the instance's fault. It is unhealthy until those checks pass again.
	Blame []clientcheck.Result `json:"blame,omitempty"`
	// Repeated leaves the costly checks out. If the host has had no turn in the run, the first such comparison stands in for it.
	Repeated bool `json:"repeated,omitempty"`
}

// AfterTurn returns the Comparison for a bake or a soak. By then a person may have changed a password, or a back end may be down.
func AfterTurn(run string) Comparison {
	return Comparison{Run: run, Blame: []clientcheck.Result{clientcheck.Failed}, Repeated: true}
}

// LostClients returns the failed checks of a Comparison.
func (mon *Monitor) LostClients(ctx context.Context, service string, q Comparison) (lost clientcheck.List, err error) {
	err = mon.withClients(ctx, service, func(s host.Service, j *journal.Clients) (err error) {
		i := slices.IndexFunc(j.Before, func(b journal.ClientsBefore) bool { return b.Run == q.Run })
		switch {
		case i < 0 && q.Repeated:
			return mon.expect(ctx, s, j, q.Run)
		case len(j.Before) == 0:
			return nil
		case i < 0:
			i = len(j.Before) - 1
		}
		expected := j.Before[i].Checks.Where(func(c clientcheck.Check) bool { return !q.Repeated || !c.Costly })
		lost, err = mon.failing(ctx, s, expected)
		j.Lost = j.Lost.Union(lost.With(q.Blame...))
		return err
	})
	return lost, err
}

// failing repeats some checks, and returns those that fail for another reason than a drain.
func (mon *Monitor) failing(ctx context.Context, s host.Service, expected clientcheck.List) (lost clientcheck.List, err error) {
	if len(expected) == 0 {
		return nil, nil
	}
	results, err := mon.visibleFailures(ctx, s)
	if err != nil || len(results) == 0 {
		return nil, err
	}
	report, err := mon.runChecks(ctx, s, expected)
	return report.Checks.With(results...), err
}

// visibleFailures returns the results that the present drains of this host cannot have caused.
func (mon *Monitor) visibleFailures(ctx context.Context, s host.Service) ([]clientcheck.Result, error) {
	results := clientcheck.Failures
	all, err := mon.Host.Services(ctx)
	for _, other := range all {
		switch j, err := mon.Journals().ReadService(other.Name); {
		case err != nil:
			return nil, err
		case j.Undrain == "":
		case other.Name == s.Name && s.CustomDrain:
			return nil, nil
		case other.Name != s.Name && (other.CustomDrain || recipes.Balances(s.Recipe)):
			results = []clientcheck.Result{clientcheck.Failed, clientcheck.Refused}
		}
	}
	return results, err
}

// unserved repeats the lost checks of an instance that passes its probe. It describes those that still fail, or returns "".
func (mon *Monitor) unserved(ctx context.Context, s host.Service, got host.Probe) string {
	if s.Recipe == "" || !got.Healthy {
		return ""
	}
	in := mon.instance(s.Name)
	mon.mu.Lock()
	in.process = got.Process
	mon.mu.Unlock()
	if j, err := mon.Journals().ReadClients(s.Name); err == nil && len(j.Lost) == 0 { // a probe does not wait for other checks
		return ""
	}
	var lost clientcheck.List
	err := mon.withClients(ctx, s.Name, func(s host.Service, j *journal.Clients) (err error) {
		lost, err = mon.failing(ctx, s, j.Lost)
		if len(lost) < len(j.Lost) {
			j.Lost = lost
		}
		return err
	})
	if err != nil {
		return "its client checks could not run: " + ledger.Brief(err)
	}
	if len(lost) == 0 {
		return ""
	}
	return DescribeLost(lost) + "; " + lostRemedy(s.Name, lost)
}

// DescribeLost describes checks that had passed before a turn.
func DescribeLost(lost clientcheck.List) string {
	return "its clients were served before the turn, but now " + lost.String()
}

// lostRemedy says what root can do about checks that no update has broken.
func lostRemedy(service string, lost clientcheck.List) string {
	if len(lost.With(clientcheck.Refused)) > 0 {
		return fmt.Sprintf("if you have changed the password, correct it in %s/%s.env; after another repair, touch that file",
			records.EnvDir, service)
	}
	var targets []string
	for _, c := range lost {
		targets = local.AppendMissing(targets, c.Target)
	}
	targets = targets[:min(len(targets), 3)]
	return fmt.Sprintf("if that is meant, add %s=%q to %s/%s.env", clientcheck.SkipKey, strings.Join(targets, " "), records.EnvDir, service)
}

// addLostClients completes the answer about an instance that passes its probe.
func (mon *Monitor) addLostClients(ctx context.Context, answer *Answer, q Comparison) error {
	lost, err := mon.LostClients(ctx, answer.Service, q)
	if err != nil || len(lost) == 0 {
		return err
	}
	answer.LostClients = DescribeLost(lost) + "; " + lostRemedy(answer.Service, lost)
	answer.Reading, err = mon.Probe(ctx, answer.Service)
	return err
}

// forgetClients removes the record of a service that this host no longer has.
func (mon *Monitor) forgetClients(service string) {
	if err := durable.Remove(mon.Journals().ClientsPath(service)); err != nil {
		mon.Log.Warn("could not remove the record of a released service", "service", service, "error", err)
	}
}
