package agent

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// This file compares what the clients of an instance can do with what they could do before a turn. The checks log in, so only turns,
// bakes and operators' questions repeat them. A probe repeats only the checks that are recorded as lost.

// clients is the state of an instance's client checks.
type clients struct {
	sync.Mutex // held while checks run
	failures   map[string]failure
	notes      notes
	review     review
	round      round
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
	j := old
	j.Before = slices.Clone(old.Before)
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

// Blindness says that a run can compare no client check of an instance, unless it is zero.
type Blindness struct {
	Why string
	New bool // the checks could run earlier, so another try may help
}

// ExpectClients records the checks that pass now, before a run changes the host. Those that an earlier turn has lost are expected too.
// takesBack is the ID of the run whose change the turn reverts, or "". What only that change has made possible is not expected.
func (mon *Monitor) ExpectClients(ctx context.Context, service, run, takesBack string) (b Blindness, err error) {
	err = mon.withClients(ctx, service, func(s host.Service, j *journal.Clients) (err error) {
		b, err = mon.expect(ctx, s, j, run, takesBack)
		return err
	})
	return b, err
}

func (mon *Monitor) expect(ctx context.Context, s host.Service, j *journal.Clients, run, takesBack string) (b Blindness, err error) {
	mon.instance(s.Name).clients.round = round{}
	passed, last, err := mon.passing(ctx, s, j)
	if err != nil {
		return b, err
	}
	noteVarying(j, last.Checks)
	passed = passed.Without(j.Varying)
	turnedAway := j.Worked.Where(last.Checks.Full().Has) // a moment of load must not take them out of the run
	p, err := mon.Look()
	if err != nil {
		return b, err
	}
	next := journal.ClientsBefore{Run: run, Crashes: journal.Crashes{Last: lastCrash(passed)}}
	next.Checks = passed.Union(j.Lost).Union(turnedAway)
	reverted := func(b journal.ClientsBefore) bool { return takesBack != "" && b.Run == takesBack }
	if i := slices.IndexFunc(j.Before, reverted); i >= 0 {
		next.Checks = next.Checks.Where(j.Before[i].Checks.Has)
	}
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
	if last.Unknown != "" && len(next.Checks) == 0 {
		b = Blindness{Why: last.Unknown, New: len(j.Worked) > 0 && !last.Unsupported}
	}
	return b, nil
}

// noteVarying records the presumed checks that fail although no update is known to have broken them.
func noteVarying(j *journal.Clients, checks manifest.CheckList) {
	failed := checks.With(manifest.CheckFailures...).Where(func(c manifest.ClientCheck) bool { return c.Presumed })
	j.Varying = j.Varying.Union(failed.Without(j.Lost))
}

// passing returns the checks that pass in one of two tries. A single slow answer must not take a check out of a whole run.
func (mon *Monitor) passing(ctx context.Context, s host.Service, j *journal.Clients) (
	passed manifest.CheckList, last manifest.CheckReport, err error) {
	for range 2 {
		last, err = mon.runAll(ctx, s, j, passed...)
		passed = passed.Union(last.Checks.With(manifest.CheckPassed))
		failed := last.Checks.With(manifest.CheckFailed, manifest.CheckUnreached).Where(func(c manifest.ClientCheck) bool { return !c.Optional })
		if err != nil || last.Unknown == "" && len(failed) == 0 {
			return passed, last, err
		}
	}
	mon.Log.Warn("some client checks will not count in this run", "service", s.Name, "reasons", last.Notes())
	return passed, last, nil
}

// Comparison asks for the checks that had passed before a run, and now fail.
type Comparison struct {
	Run string `json:"run,omitempty"` // the last turn stands in for one that is not on record
	// Blame holds the results that are the instance's fault. It is unhealthy until those checks pass again.
	Blame []manifest.CheckResult `json:"blame,omitempty"`
	// Repeated leaves the costly checks out. If the host has had no turn in the run, the first such comparison stands in for it.
	Repeated bool `json:"repeated,omitempty"`
}

// AfterTurn returns the Comparison for a bake or a soak. By then a person may have changed a password, or a back end may be down.
func AfterTurn(run string) Comparison {
	return Comparison{Run: run, Blame: []manifest.CheckResult{manifest.CheckFailed}, Repeated: true}
}

// Losses is the result of a Comparison.
type Losses struct {
	Checks  manifest.CheckList
	crashes journal.Crashes
}

// LostClients makes a Comparison.
func (mon *Monitor) LostClients(ctx context.Context, service string, q Comparison) (lost Losses, err error) {
	err = mon.withClients(ctx, service, func(s host.Service, j *journal.Clients) error {
		i := slices.IndexFunc(j.Before, func(b journal.ClientsBefore) bool { return b.Run == q.Run })
		switch {
		case i < 0 && q.Repeated:
			_, err := mon.expect(ctx, s, j, q.Run, "")
			return err
		case len(j.Before) == 0:
			return nil
		case i < 0:
			i = len(j.Before) - 1
		}
		before := &j.Before[i]
		expected := before.Checks.Where(func(c manifest.ClientCheck) bool { return !q.Repeated || !c.Costly })
		checks, err := mon.continueRound(ctx, s, q, expected)
		noteCrash(&before.Crashes, checks, q.Repeated)
		lost = Losses{checks.With(manifest.CheckFailures...), before.Crashes}
		j.Lost = j.Lost.Union(checks.With(q.Blame...).Without(checks.Full()))
		return err
	})
	return lost, err
}

// repeat runs some checks again. It returns those that pass, or fail for another reason than a drain.
func (mon *Monitor) repeat(ctx context.Context, s host.Service, expected manifest.CheckList) (manifest.CheckList, error) {
	if len(expected) == 0 {
		return nil, nil
	}
	results, err := mon.visibleFailures(ctx, s)
	if err != nil || len(results) == 0 {
		return nil, err
	}
	report, err := mon.runChecks(ctx, s, expected)
	return slices.Concat(report.Checks.With(results...), report.Checks.With(manifest.CheckPassed)), err
}

// visibleFailures returns the results that the present drains of this host cannot have caused.
func (mon *Monitor) visibleFailures(ctx context.Context, s host.Service) ([]manifest.CheckResult, error) {
	results := manifest.CheckFailures
	all, err := mon.Host.Services(ctx)
	for _, other := range all {
		switch j, err := mon.Journals().ReadService(other.Name); {
		case err != nil:
			return nil, err
		case j.Undrain == "":
		case other.Name == s.Name && s.CustomDrain:
			return nil, nil
		case other.Name != s.Name && (other.CustomDrain || recipe.Balances(s.Recipe)):
			results = []manifest.CheckResult{manifest.CheckFailed, manifest.CheckRefused}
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
	var lost manifest.CheckList
	err := mon.withClients(ctx, s.Name, func(s host.Service, j *journal.Clients) error {
		checks, err := mon.repeat(ctx, s, j.Lost)
		lost = checks.With(manifest.CheckFailures...)
		if len(lost) < len(j.Lost) {
			j.Lost = lost
		}
		return err
	})
	if err != nil {
		return uncheckedClients(err)
	}
	if len(lost) == 0 {
		return ""
	}
	return DescribeLost(lost) + "; " + lostRemedy(s.Name, lost)
}

// DescribeLost describes checks that had passed before a turn.
func DescribeLost(lost manifest.CheckList) string {
	return "its clients were served before the turn, but now " + lost.String()
}

// lostRemedy says what root can do about checks that no update has broken.
func lostRemedy(service string, lost manifest.CheckList) string {
	if len(lost.Full()) == len(lost) {
		return "raise that limit, or wait until the load has passed"
	}
	if len(lost.With(manifest.CheckRefused)) > 0 {
		return fmt.Sprintf("if you have changed the password, correct it in %s/%s.env; after another repair, touch that file",
			records.EnvDir, service)
	}
	var targets []string
	for _, c := range lost {
		targets = local.AppendMissing(targets, c.Target)
	}
	targets = targets[:min(len(targets), 3)]
	return fmt.Sprintf("if that is meant, add %s=%q to %s/%s.env", manifest.CheckSkipKey, strings.Join(targets, " "), records.EnvDir, service)
}

// addLostClients completes the answer about an instance that passes its probe.
func (mon *Monitor) addLostClients(ctx context.Context, answer *ProbeAnswer, q Comparison) error {
	lost, err := mon.LostClients(ctx, answer.Service, q)
	if err != nil {
		return err
	}
	if len(lost.Checks) > 0 {
		answer.LostClients = DescribeLost(lost.Checks) + "; " + lostRemedy(answer.Service, lost.Checks)
		answer.TurnsAway = len(lost.Checks.Full()) > 0
		answer.Reading, err = mon.Probe(ctx, answer.Service)
	}
	if q.Repeated {
		answer.addCrashes(lost.crashes)
	}
	return err
}

// forgetClients removes the record of a service that this host no longer has.
func (mon *Monitor) forgetClients(service string) {
	if err := durable.Remove(mon.Journals().ClientsPath(service)); err != nil {
		mon.Log.Warn("could not remove the record of a released service", "service", service, "error", err)
	}
}
