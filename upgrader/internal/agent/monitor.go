package agent

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// restPolls is the time between two probes outside of an upgrade, in units of Config.Poll.
const restPolls = 3

// instance is one adopted service of this host.
type instance struct {
	busy sync.Mutex // held by a task of a turn, or by tidy
	// hostFaults is the last result of Agent.unrepaired in tidy, and compared is its time. Both are guarded by busy.
	hostFaults string
	compared   time.Time
	// shared holds the last result of sharedProbe. It is empty while a probe is in progress.
	shared chan sharedReading

	// Guarded by Agent.mu.
	state        model.Instance
	latest       string       // the reason from the last probe; state keeps the first reason, to avoid rewriting the record
	probed       time.Time    // start of the probe that produced state
	expires      time.Time    // when state is too old to count
	noticed      time.Time    // when it last changed, or was asked about
	listed       host.Service // as of the last poll
	history      history
	onTrial      string // the image installed by an uncompleted run; companion units are checked only for this image
	noCluster    bool   // the cluster command failed at the last probe
	noPeers      bool   // so did the recipe's list of peers
	watching     bool   // a goroutine is probing the instance
	tidying      bool   // a goroutine is running tidy for the instance
	untidy       string // the error of the last tidy
	staysDrained bool   // that error is errStaysDrained
}

func newInstance() *instance {
	in := &instance{shared: make(chan sharedReading, 1)}
	in.shared <- sharedReading{}
	return in
}

// unknown is the reason reported for an instance whose last probe is too old.
const unknown = "its health is unknown, because its last good probe is too old"

func (in *instance) expired() bool { return time.Now().After(in.expires) }

// Instances returns the state of this host's services, by name. known is false until each of
// them was probed once.
func (a *Agent) Instances() (all []model.Instance, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	known = a.listed
	for _, name := range slices.Sorted(maps.Keys(a.instances)) {
		in := a.instances[name]
		if in.probed.IsZero() {
			continue
		}
		state := in.state
		if state.Healthy && in.expired() {
			state.Healthy, state.Leader, state.Reason = false, false, unknown
		}
		if in.untidy != "" {
			state.Issues = append(slices.Clone(state.Issues), in.untidy)
		}
		all = append(all, state)
	}
	return all, known
}

// Reported returns the instances for this member's report. An instance that has not been probed yet, as after
// a start, keeps its recorded state.
func (a *Agent) Reported(recorded []model.Instance) []model.Instance {
	all, known := a.Instances()
	a.withClusters(all, recorded)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, old := range recorded {
		in := a.instances[old.Service]
		if in == nil && !known || in != nil && !slices.ContainsFunc(all, func(one model.Instance) bool { return one.Service == old.Service }) {
			all = append(all, old)
		}
	}
	slices.SortFunc(all, func(x, y model.Instance) int { return cmp.Compare(x.Service, y.Service) })
	return all
}

func (a *Agent) instance(service string) *instance {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.instances[service] == nil {
		a.instances[service] = newInstance()
	}
	return a.instances[service]
}

// Run finds adopted services, probes them, and finishes interrupted work, until ctx ends. It needs no quorum.
func (a *Agent) Run(ctx context.Context) error {
	return jobs.Poll(ctx, a.Poll, a.Log, "list the services of this host", a.poll)
}

func (a *Agent) poll(ctx context.Context) error {
	if a.skipsPoll() {
		return nil
	}
	a.polled = time.Now()
	services, err := a.Host.Services(ctx)
	if err != nil {
		return err
	}
	var runs []*model.Upgrade
	if len(services) > 0 {
		p, _ := a.ledger.Look() // the probes go on without records
		runs = p.Runs()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	changed := !a.listed
	for name := range a.instances {
		if !slices.ContainsFunc(services, func(s host.Service) bool { return s.Name == name }) {
			delete(a.instances, name)
			changed = true
		}
	}
	for _, s := range services {
		if a.instances[s.Name] == nil {
			a.instances[s.Name] = newInstance()
		}
		in := a.instances[s.Name]
		every := restPolls * a.Poll
		in.onTrial = ""
		for _, up := range runs {
			if up.Bake != nil && up.Phase == model.PhaseRolling && slices.Contains(up.Options.First, a.Self.ID) {
				in.noticed = time.Now() // the leader watches this host's reports
			}
			if kind.Of(up).HasPasses && up.Runs > 0 && !up.Completed && up.Options.Selects(a.Self.ID) {
				every = a.Poll
				in.onTrial = cmp.Or(in.onTrial, a.onTrial(up, s.Name))
			}
		}
		changed = changed || in.state.Healthy && in.expired()
		if every == a.Poll || !reflect.DeepEqual(in.listed, s) {
			in.listed = s
			in.noticed = time.Now()
		}
		if a.idle(in) {
			every = idlePolls * a.Poll
			in.expires = a.nextExpiry(s)
		}
		if time.Since(in.probed) >= every-a.Poll/10 {
			a.once(&in.watching, func() { _, _ = a.observe(ctx, s.Name) }) // observe stores its result in the instance
		}
		a.once(&in.tidying, func() { a.tidy(ctx, in, s) })
	}
	if a.listed = true; changed {
		a.Wake()
	}
	return nil
}

// onTrial returns the image that the current run has installed on this host, or "" if the host has not
// switched to it yet.
func (a *Agent) onTrial(up *model.Upgrade, service string) string {
	if up == nil || up.Phase == model.PhaseFailed || up.Phase == model.PhaseReverting {
		return ""
	}
	for _, row := range up.Members {
		if row.ID == a.Self.ID && row.Service == service && slices.Contains([]model.Step{model.StepProbation, model.StepDone}, row.Step) {
			return pass.Target(up, row)
		}
	}
	return ""
}

// once runs do in a goroutine unless the previous one is still running. The caller holds a.mu.
func (a *Agent) once(running *bool, do func()) {
	if *running {
		return
	}
	*running = true
	go func() {
		do()
		a.mu.Lock()
		defer a.mu.Unlock()
		*running = false
	}()
}

// service returns an adopted service.
func (a *Agent) service(ctx context.Context, name string) (host.Service, error) {
	all, err := a.Host.Services(ctx)
	if err != nil {
		return host.Service{}, err
	}
	i := slices.IndexFunc(all, func(s host.Service) bool { return s.Name == name })
	if i < 0 {
		return host.Service{}, model.Problemf(model.NotFound, "%s is not adopted on %s: run `theseus service adopt` there", name, a.Self.Name)
	}
	return all[i], nil
}
