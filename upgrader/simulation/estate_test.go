package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	patchjob "github.com/theseusd/theseus/upgrader/patch"
	"github.com/theseusd/theseus/upgrader/report"
)

// estate is a world with several clusters of one service, in which runs and maintenances overlap.
type estate struct {
	operator
	refusal error // of the last request
}

// layout describes the hosts of an estate. Clusters are named by their numbers, and cluster 0 is staging.
type layout struct {
	clusters []int // the cluster of each host, or -1 for a host without a service; the first three hosts vote
	budget   int   // above 1, the service has no leader
}

// inEstate plays a story, and returns the first broken invariant with the trace.
func inEstate(t *testing.T, seed int, l layout, story func(*estate)) error {
	return newEstate(t, seed, l).playEstate(t, l, story)
}

func newEstate(t *testing.T, seed int, l layout) *world {
	db := model.ServiceBuild{Name: "db", Timeout: 5 * time.Second, Commands: []string{"drain", "hand-over", "leader", "prepare", "undrain", "unprepare"}}
	if l.budget > 1 {
		db.Commands, db.MaxUnavailable = []string{"drain", "undrain"}, fmt.Sprint(l.budget)
	}
	s := scenario{voters: 3, observers: len(l.clusters) - 3, services: []model.ServiceBuild{db}, line: "1.0.", runs: []run{{kind: hostPatch}}}
	w := newWorld(t, s, rand.New(rand.NewPCG(uint64(seed), 0)))
	w.budget = l.budget
	for i, cluster := range l.clusters {
		if m, image := w.members[i], w.builds(0)[0].Image; cluster >= 0 {
			m.instances = []*instance{{host: m, cluster: fmt.Sprint(cluster), image: image, installed: []string{image}}}
		}
	}
	for _, m := range w.members {
		m.installed = map[string]string{harmless: "1", dbLib: "1", kernel: "1", messaging: "1"}
		m.offered = maps.Clone(m.installed)
	}
	return w
}

func (w *world) playEstate(t *testing.T, l layout, story func(*estate)) error {
	err := w.run(t, func() {
		for i, m := range w.members {
			env := map[bool]string{true: "staging", false: "production"}[l.clusters[i] == 0]
			w.must(fsm.OpHostsLabel, fsm.HostsLabel{Members: []string{m.id}, Set: model.Labels{"env": env, "rack": fmt.Sprint(i % 4)}})
		}
		e := &estate{operator: operator{world: w}}
		e.pass(lag + time.Second)
		story(e)
	})
	if err != nil {
		return fmt.Errorf("%s\n%w", strings.Join(w.trace, "\n"), err)
	}
	return nil
}

func (e *estate) pass(d time.Duration) {
	for end := time.Now().Add(d); e.failure == nil && time.Now().Before(end); {
		e.wait()
	}
}

// until waits for a condition, and fails the story if it does not come.
func (e *estate) until(what string, holds func() bool) {
	for began := time.Now(); e.failure == nil && !holds(); e.wait() {
		if time.Since(began) > runLimit {
			e.fail("still waiting for %s: %s", what, e.describeRuns())
		}
	}
}

func (e *estate) describeRuns() (all []string) {
	for _, up := range e.Runs {
		all = append(all, fmt.Sprintf("%s %s %+v", up.Phase, up.Final, report.Waiting(e.Picture, up)))
	}
	return all
}

func (e *estate) ask(what string, do func(*process) error) bool {
	e.refusal = errNoLeader
	e.request(what, func(p *process) error {
		e.refusal = do(p)
		return e.refusal
	})
	return e.refusal == nil
}

// publish gives every host an update of these packages.
func (e *estate) publish(packages ...string) {
	for _, m := range e.members {
		m.pending = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.pending, packages))))
		for _, name := range packages {
			m.offered[name] = strconv.Itoa(number(m.offered[name]) + 1)
		}
	}
}

// body returns the body of a start with options such as "on env=staging parallel 2".
func body(options string) []byte {
	fields := map[string]json.RawMessage{"deadline": []byte(`"60s"`), "probation": []byte(`"1s"`)}
	for pair := range slices.Chunk(strings.Fields(options), 2) {
		fields[pair[0]] = []byte(pair[1])
		if !json.Valid(fields[pair[0]]) {
			fields[pair[0]] = []byte(strconv.Quote(pair[1]))
		}
	}
	raw, _ := json.Marshal(fields)
	return raw
}

var (
	patchAll  = model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}
	rebootAll = model.HostRun{Reboot: model.RebootAlways}
)

// startRun returns the ID of a new patch or reboot, or "" after a refusal.
func (e *estate) startRun(order model.HostRun, options string) (id string) {
	e.ask(order.Noun()+" "+options, func(p *process) (err error) {
		id, err = checkedHosts(p).StartRun(p.ctx, order, body(options), admin)
		return err
	})
	return id
}

// checkedHosts is hostControls with the findings of the members.
func checkedHosts(p *process) *patchjob.Service {
	s := hostControls(p)
	s.Agents = p.agent.Hosts()
	s.Prometheus = p.askPrometheus
	s.PrometheusReach = func(context.Context, model.AlertServer, string) (none patchjob.QueryReach) { return none }
	s.PrometheusBacking = func(context.Context, model.AlertServer, string) (none patchjob.Backing, _ error) { return none, nil }
	s.PrometheusUptime = func(context.Context, model.AlertServer) (time.Duration, bool) { return time.Hour, true }
	s.Checker = &control.Checker{Node: p.node, Jobs: findings{executor: p.agent.Executor}}
	return s
}

// findings has the only check of the jobs that a run of services or hosts needs.
type findings struct {
	control.Jobs
	executor *agent.Executor
}

func (f findings) Findings(ctx context.Context, p ledger.Picture, up *model.Upgrade, o model.Options) []model.Finding {
	return f.executor.Findings(ctx, p, up, o)
}

func (e *estate) restart(options string) (id string) {
	e.ask("restart "+options, func(p *process) (err error) {
		s := controls(p)
		s.Checker = checkedHosts(p).Checker
		id, err = s.StartRestart(p.ctx, "db", body(options), admin)
		return err
	})
	return id
}

func (e *estate) maintain(id string, beside bool) bool {
	q := model.MaintenanceRequest{Reason: "a new disk", Stop: true, Beside: beside}
	return e.ask(fmt.Sprint("enter ", id, " beside=", beside), func(p *process) error { return hostControls(p).Enter(p.ctx, id, q, admin) })
}

func (e *estate) exit(id string) {
	e.ask("exit "+id, func(p *process) error { return hostControls(p).Exit(p.ctx, id) })
}

// steer sends pause, resume, start or stop for one run.
func (e *estate) steer(verb, id string) {
	e.ask(verb+" "+e.alias(id), func(p *process) (err error) {
		ctx := target.With(p.ctx, id)
		switch verb {
		case "pause":
			return controls(p).Pause(ctx, admin)
		case "resume":
			return controls(p).Resume(ctx, admin)
		case "start":
			return controls(p).Start(ctx, body(`soak 0s force true ignore ["failed-update"]`), admin)
		}
		_, err = controls(p).Unstage(ctx, admin)
		return err
	})
}

// alias names a run in the trace.
func (w *world) alias(id string) string {
	if !slices.Contains(w.runIDs, id) {
		w.runIDs = append(w.runIDs, id)
	}
	return fmt.Sprint("run", slices.Index(w.runIDs, id)+1)
}

func (w *world) noteEstateCommand(by string, op fsm.Op, before state, refusal error) {
	words := []string{time.Now().Format("04:05"), by, string(op), field("conflict", refusal != nil)}
	for _, up := range w.Runs {
		changed := strings.Join(changes(cmp.Or(before.ByID(up.ID), &model.Upgrade{}), up), " ")
		if strings.TrimSpace(changed) != "" {
			words = append(words, w.alias(up.ID), changed, up.Final)
		}
	}
	if traced(op) {
		w.note(words...)
	}
}
