package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const estateSize = 6

// estateClusters overlap each other and the voters, which are n1 to n3.
var estateClusters = []lab.IdleCluster{
	{Service: "app", Name: "a", Hosts: []string{"n1", "n4"}, Budget: 1},
	{Service: "app", Name: "b", Hosts: []string{"n2", "n5"}, Budget: 1},
	{Service: "app", Name: "c", Hosts: []string{"n3", "n6"}, Budget: 1},
	{Service: "web", Name: "d", Hosts: []string{"n4", "n5", "n6"}, Budget: 2},
}

// estateRun is one of several runs that start at the same time. No two have the same kind and hosts.
type estateRun struct {
	kind  string // as in model.Run
	hosts []string
	bakes bool // on its first host
}

func (r estateRun) on() string { return strings.Join(r.hosts, ",") }

// drawEstate draws a patch, one or two other runs, and one or two maintenances.
func drawEstate(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	shuffled := func() (names []string) {
		for _, i := range r.Perm(estateSize) {
			names = append(names, hostName(i))
		}
		return names
	}
	patched := shuffled()
	h := &hostScenario{update: one(r, []update{restartsKV, needsReboot})}
	h.together = []estateRun{{kind: "patch", hosts: patched[:2+r.IntN(2)], bakes: r.IntN(5) == 0}}
	others := []estateRun{
		{kind: "patch", hosts: patched[4:]},
		{kind: "reboot", hosts: shuffled()[:1+r.IntN(2)]},
		{kind: "service-restart", hosts: shuffled()[:2]},
	}
	for _, i := range r.Perm(len(others))[:1+r.IntN(2)] {
		h.together = append(h.together, others[i])
	}
	var words []string
	for _, run := range h.together {
		words = append(words, run.kind+" "+run.on())
	}
	for _, i := range r.Perm(estateSize)[:1+r.IntN(2)] {
		m := maintenance{host: i, stop: r.IntN(2) == 0, delay: between(r, 0, 3*time.Second), hold: between(r, 0, 2*time.Second)}
		h.maintenances = append(h.maintenances, m)
		words = append(words, "maintenance "+hostName(i))
	}
	gates := []string{"drain", "postinst", "entered", "undrain"}
	if slices.ContainsFunc(h.together, h.reboots) {
		gates = append(gates, "reboot")
	}
	s.hosts = h
	s.what = fmt.Sprintf("%s: %s", strings.Join(words, " + "), h.drawFault(r, gates, nil, 1))
}

// estate reports whether the scenario has several runs, on the hosts of estateClusters.
func (s hostScenario) estate() bool { return len(s.together) > 0 }

func (s hostScenario) reboots(r estateRun) bool {
	return r.kind == "reboot" || r.kind == "patch" && s.update == needsReboot
}

const runsPath = "/api/v3/runs"

// watchMember makes each start of theseusd write an event.
const watchMember = `mkdir -p /etc/systemd/system/theseusd.service.d
printf '[Service]\nExecStartPre=+/usr/local/bin/event "ready theseusd"\n' > /etc/systemd/system/theseusd.service.d/events.conf
systemctl daemon-reload`

// installEstate installs estateClusters. Their manifests allow excess more hosts to be out than the judge does.
func (s *hostSet) installEstate(ctx context.Context, excess int) error {
	for _, c := range estateClusters {
		c.Budget += excess
		if err := s.InstallIdle(ctx, s.apt, c); err != nil {
			return err
		}
	}
	if err := s.Each(ctx, setReboot+"\n"+watchMember); err != nil {
		return err
	}
	return s.awaitEstate(ctx)
}

func (s *hostSet) awaitEstate(ctx context.Context) error {
	return errors.Join(s.api.AwaitClusters(ctx, "app", estateSize), s.api.AwaitClusters(ctx, "web", estateSize-size))
}

// runTogether completes all runs of the scenario.
func (t *hostRun) runTogether(ctx context.Context) (outcome string, err error) {
	errs := make([]error, len(t.together))
	var running sync.WaitGroup
	for i, r := range t.together {
		running.Go(func() { errs[i] = t.complete(ctx, r) })
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return "not completed", err
	}
	if t.repeats.Load() > 0 {
		return "failed, then completed", nil
	}
	return string(model.OutcomeCompleted), nil
}

// complete starts a run, and repeats it if the fault has made it fail.
func (t *hostRun) complete(ctx context.Context, r estateRun) error {
	var run model.Run
	for {
		started, err := t.startAgain(ctx, r, run)
		if err != nil {
			return err
		}
		t.begin()
		repeated := run.ID != ""
		if run, err = t.awaitEnd(ctx, started); err != nil || run.Outcome == model.OutcomeCompleted {
			return err
		}
		if repeated || !t.injected.Load() || run.Detail == "" {
			return fmt.Errorf("without a fault or a reason, the %s of %s is %s: %s", r.kind, r.on(), run.State, run.Detail)
		}
		t.repeats.Add(1)
		<-t.healed
	}
}

// startAgain resumes the failed run if it is still open, and otherwise starts a new one. It repeats the request until the
// list of runs shows its effect, since a request without an answer may have been applied.
func (t *hostRun) startAgain(ctx context.Context, r estateRun, failed model.Run) (started model.Run, err error) {
	var starts map[string]int // by ID, before the first request
	err = lab.Until(ctx, "the "+r.kind+" of "+r.on()+" to start", func() (bool, error) {
		all, err := t.listRuns(ctx)
		if err != nil {
			return false, err
		}
		if starts == nil {
			starts = map[string]int{}
			for _, run := range all {
				starts[run.ID] = run.Starts
			}
		}
		path, options := r.request(t.probation, failed.ID != "")
		for _, run := range all {
			if run.Kind == r.kind && run.Selection[model.OptionOn] == r.on() && run.Starts > starts[run.ID] {
				started = run
				return true, nil
			}
			if run.ID == failed.ID && run.Open {
				path, options = runsPath+"/"+run.ID+"/resume", "{"+r.ignoreFailure()+"}"
			}
		}
		if _, err = t.post(ctx, t.Hosts[t.via], path, options); err != nil {
			sleep(ctx, 4*lab.LookEvery)
		}
		return false, err
	})
	return started, err
}

func (r estateRun) request(probation time.Duration, repeated bool) (path, options string) {
	options = fmt.Sprintf(`"on":%q,"probation":%q`, r.on(), probation)
	if r.kind == "service-restart" {
		return "/api/v3/services/app/restart", "{" + options + "}"
	}
	if r.bakes {
		options += fmt.Sprintf(`,"first":%q,"bake":"1s"`, r.hosts[0])
	}
	if repeated {
		options += "," + r.ignoreFailure()
	}
	return "/api/v3/hosts/" + r.kind, `{"parallel":3,` + options + "}"
}

// ignoreFailure returns the option that accepts the remains of a failed turn.
func (r estateRun) ignoreFailure() string {
	if r.kind == "patch" {
		return `"ignore":["unhealthy","failed-update"]`
	}
	return `"ignore":["unhealthy"]`
}

func (t *hostRun) listRuns(ctx context.Context) ([]model.Run, error) {
	return lab.AskHosts[[]model.Run](ctx, t.api, runsPath+"?consistent=true")
}

// awaitEnd waits until a run has ended or failed, or is blocked without saying why.
func (t *hostRun) awaitEnd(ctx context.Context, run model.Run) (model.Run, error) {
	err := lab.Until(ctx, "the "+run.Kind+" "+run.ID+" to end", func() (bool, error) {
		sleep(ctx, 3*lab.LookEvery) // poll slowly, because the hosts need the CPU
		now, err := lab.AskHosts[model.Run](ctx, t.api, runsPath+"/"+run.ID+"?consistent=true")
		if err != nil {
			return false, err
		}
		if now.State != run.State || now.Detail != run.Detail {
			t.journal.note("the %s %s is %s: %s", now.Kind, now.ID, now.State, now.Detail)
		}
		run = now
		mute := run.State == model.RunBlocked && run.Detail == ""
		return !run.Open || run.Status == "failed" || mute, fmt.Errorf("it is %s: %s", run.State, run.Detail)
	})
	return run, err
}

// pauseOne pauses the newest run that is working, if there is one.
func (t *hostRun) pauseOne(ctx context.Context, via *lab.Host) error {
	var all []model.Run
	err := lab.Until(ctx, "the list of runs", func() (_ bool, err error) {
		all, err = t.listRuns(ctx)
		return err == nil, err
	})
	i := slices.IndexFunc(all, func(r model.Run) bool { return r.Status == "working" })
	if i < 0 {
		return err
	}
	t.resume = runsPath + "/" + all[i].ID + "/resume"
	return t.control(ctx, via, runsPath+"/"+all[i].ID+"/pause")
}

// describeRuns returns the transcripts of the newest runs.
func (t *hostRun) describeRuns(ctx context.Context) string {
	all, err := t.listRuns(ctx)
	text := fmt.Sprintf("(error: %v)\n", err)
	for _, run := range all[:min(len(all), len(t.together)+1)] {
		p, err := lab.AskHosts[struct{ Params lab.Status }](ctx, t.api, runsPath+"/"+run.ID+"/status")
		text += fmt.Sprintf("\n%+v (error: %v)\n%s\n", run, err, strings.Join(p.Params.Transcript, "\n"))
	}
	return text
}
