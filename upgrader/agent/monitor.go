package agent

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/node"
)

// The code in monitor*.go probes the instances of services on this host, keeps their state for the member's report, and asks
// other members about theirs. It stops and starts nothing.

// Monitor watches the instances of one host.
type Monitor struct {
	*local.Config

	// Used by the main loop only.
	addresses     []string // of this host, as of addressesRead
	addressesRead time.Time

	// Used by poll only: the last result of Stamp, and the time of the last listing.
	stamp  string
	polled time.Time
	bakes  map[string]time.Time // by run, when this process first saw the host bake

	ownTest ownTest

	mu        sync.Mutex // guards the fields below
	listed    bool       // true once the field instances holds every adopted service
	instances map[string]*instance
}

// New returns a Monitor that answers other members. Call Run too.
func New(c *local.Config) *Monitor {
	mon := &Monitor{Config: c, instances: map[string]*instance{}}
	node.Handle(c.Cluster, pathProbe, mon.inspect)
	node.Handle(c.Cluster, pathClients, mon.answerClients)
	node.Handle(c.Cluster, pathClientNotes, mon.answerClientNotes)
	node.Handle(c.Cluster, pathClientFaults, mon.answerClientFaults)
	node.Handle(c.Cluster, pathOwnTest, mon.answerOwnTest)
	c.Cluster.Handle(pathList, mon.answerList)
	return mon
}

// RestPolls is the time between two probes outside of an upgrade, in units of Config.Poll.
const RestPolls = 3

// instance is one adopted service of this host.
type instance struct {
	busy    sync.Mutex // held by a task of a turn, or by tidy
	shared  local.Shared[Reading]
	clients clients

	// Guarded by Monitor.mu.
	state        model.Instance
	latest       string       // the reason from the last probe; state keeps the first reason, to avoid rewriting the record
	probed       time.Time    // start of the probe that produced state
	expires      time.Time    // when state is too old to count
	noticed      time.Time    // when it last changed, or was asked about
	listed       host.Service // as of the last poll
	history      history
	process      string  // of the last probe
	onTrial      string  // the image installed by an uncompleted run; companion units are checked only for this image
	noCluster    bool    // the cluster command failed at the last probe
	noPeers      bool    // so did the recipe's list of peers
	watching     bool    // a goroutine is probing the instance
	tidying      bool    // a goroutine is running tidy for the instance
	learntAt     *string // Monitor.stamp when learnClients last began, or nil
	untidy       string  // the error of the last tidy
	staysDrained bool    // that error is ErrStaysDrained
}

func newInstance() *instance { return &instance{shared: local.NewShared[Reading]()} }

// unknown is the reason reported for an instance whose last probe is too old.
const unknown = "its health is unknown, because its last good probe is too old"

func (in *instance) expired() bool { return time.Now().After(in.expires) }

// Instances returns the state of this host's services, by name. known is false until each of
// them was probed once.
func (mon *Monitor) Instances() (all []model.Instance, known bool) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	known = mon.listed
	for _, name := range slices.Sorted(maps.Keys(mon.instances)) {
		in := mon.instances[name]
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
func (mon *Monitor) Reported(recorded []model.Instance) []model.Instance {
	all, known := mon.Instances()
	mon.withClusters(all, recorded)
	mon.mu.Lock()
	defer mon.mu.Unlock()
	for _, old := range recorded {
		in := mon.instances[old.Service]
		unlisted := in == nil && !known
		unprobed := in != nil && model.Member{Services: all}.Instance(old.Service) == nil
		if unlisted || unprobed {
			all = append(all, old)
		}
	}
	slices.SortFunc(all, func(x, y model.Instance) int { return cmp.Compare(x.Service, y.Service) })
	return all
}

func (mon *Monitor) instance(service string) *instance {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if mon.instances[service] == nil {
		mon.instances[service] = newInstance()
	}
	return mon.instances[service]
}

// Run finds adopted services, probes them, and calls tidy for each, until ctx ends. It needs no quorum.
func (mon *Monitor) Run(ctx context.Context, tidy Tidy) error {
	return jobs.Poll(ctx, mon.Poll, mon.Log, "list the services of this host", func(ctx context.Context) error { return mon.poll(ctx, tidy) })
}

func (mon *Monitor) poll(ctx context.Context, tidy Tidy) error {
	if mon.skipsPoll() {
		return nil
	}
	mon.polled = time.Now()
	services, err := mon.Host.Services(ctx)
	if err != nil {
		return err
	}
	var runs []*model.Upgrade
	if len(services) > 0 {
		p, _ := mon.Look() // the probes go on without records
		runs = p.Runs
	}
	watched := mon.bakesClosely(runs)
	mon.mu.Lock()
	defer mon.mu.Unlock()
	changed := !mon.listed
	for name := range mon.instances {
		if !slices.ContainsFunc(services, func(s host.Service) bool { return s.Name == name }) {
			delete(mon.instances, name)
			mon.forgetClients(name)
			changed = true
		}
	}
	for _, s := range services {
		if mon.instances[s.Name] == nil {
			mon.instances[s.Name] = newInstance()
		}
		in := mon.instances[s.Name]
		every := RestPolls * mon.Poll
		in.onTrial = ""
		if watched {
			in.noticed = time.Now()
		}
		for _, up := range runs {
			isOpen := kind.Of(up).HasPasses && up.Runs > 0 && !up.Completed
			if !isOpen || up.Archive.Build(s.Name) == nil || !up.Options.Selects(mon.Self.ID) {
				continue
			}
			in.onTrial = cmp.Or(in.onTrial, mon.onTrial(up, s.Name))
			if !isQueued(up, runs) {
				every = mon.Poll
			}
		}
		changed = changed || in.state.Healthy && in.expired()
		if every == mon.Poll || !reflect.DeepEqual(in.listed, s) {
			in.listed = s
			in.noticed = time.Now()
		}
		if mon.idle(in) {
			every = idlePolls * mon.Poll
			in.expires = mon.nextExpiry(s)
			mon.learnOnce(ctx, in, s)
		}
		if time.Since(in.probed) >= every-mon.Poll/10 {
			mon.once(&in.watching, func() { _, _ = mon.Observe(ctx, s.Name) }) // observe stores its result in the instance
		}
		mon.once(&in.tidying, func() { mon.tidy(ctx, in, s, tidy) })
	}
	if mon.listed = true; changed {
		mon.Loop.Wake()
	}
	return nil
}

// BeginTrial has the companions of an instance checked from now on. The next poll may take a second to do so.
func (mon *Monitor) BeginTrial(up *model.Upgrade, service string) {
	in := mon.instance(service)
	mon.mu.Lock()
	defer mon.mu.Unlock()
	in.onTrial = mon.onTrial(up, service)
}

// onTrial returns the image that the current run has installed on this host, or "" if the host has not
// switched to it yet.
func (mon *Monitor) onTrial(up *model.Upgrade, name string) string {
	if up == nil || up.Phase == model.PhaseFailed || up.Phase == model.PhaseReverting {
		return ""
	}
	for _, row := range up.Members {
		if row.ID != mon.Self.ID || row.Service != name {
			continue
		}
		target := service.TargetImage(up, row)
		switchedBefore := row.Step == model.StepSkipped && row.Image != target // by a failed start of this package
		if row.Step == model.StepProbation || row.Step == model.StepDone || switchedBefore {
			return target
		}
	}
	return ""
}

// once runs do in a goroutine unless the previous one is still running. The caller holds mon.mu.
func (mon *Monitor) once(running *bool, do func()) {
	if *running {
		return
	}
	*running = true
	go func() {
		do()
		mon.mu.Lock()
		defer mon.mu.Unlock()
		*running = false
	}()
}
