package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/poll"
	"github.com/theseusd/theseus/internal/service/host"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// restPolls is the time between two probes outside of an upgrade, in units of Config.Poll.
const restPolls = 3

// instance is one adopted service of this host.
type instance struct {
	busy sync.Mutex // held by a task of a turn, or by tidy
	// shared holds the last result of sharedProbe, and is empty while that probes.
	shared chan sharedReading

	// Guarded by Agent.mu.
	state    model.Instance
	latest   string    // the reason of the last probe; state keeps the first, so that the record rests
	probed   time.Time // when the probe began that state is from
	watching bool      // a goroutine probes it
	tidying  bool      // a goroutine tidies it
	untidy   string    // why that failed last
}

func newInstance() *instance {
	in := &instance{shared: make(chan sharedReading, 1)}
	in.shared <- sharedReading{}
	return in
}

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
		if in.untidy != "" {
			state.Issues = append(slices.Clone(state.Issues), in.untidy)
		}
		all = append(all, state)
	}
	return all, known
}

// Reported returns the instances for this member's report. Those that were not probed yet, as
// after a start, stay as they are on record.
func (a *Agent) Reported(recorded []model.Instance) []model.Instance {
	all, known := a.Instances()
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

// Run finds adopted services, probes them, and finishes what a crash has left, until ctx ends.
// It needs no quorum for that.
func (a *Agent) Run(ctx context.Context) error {
	return poll.Run(ctx, a.Poll, a.Log, "list the services of this host", a.poll)
}

func (a *Agent) poll(ctx context.Context) error {
	services, err := a.Host.Services(ctx)
	if err != nil {
		return err
	}
	every := restPolls * a.Poll
	if len(services) > 0 {
		if p, err := a.ledger.Look(); err == nil && p.Upgrade.OfServices() && p.Upgrade.Runs > 0 && !p.Upgrade.Completed {
			every = a.Poll
		}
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
		if time.Since(in.probed) >= every-a.Poll/10 {
			a.once(&in.watching, func() { _, _ = a.probe(ctx, s.Name) }) // the result is the state
		}
		a.once(&in.tidying, func() { a.tidy(ctx, in, s) })
	}
	if a.listed = true; changed {
		a.Wake()
	}
	return nil
}

// once runs do in a goroutine unless the one before still runs. The caller holds a.mu.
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

// reading is one probe of an instance.
type reading struct {
	model.Instance
	// Mismatch says that the process is not of the current tree, or reports another version.
	Mismatch string `json:"mismatch,omitempty"`
	Running  string `json:"running,omitempty"` // from running-version
}

// probe asks an instance for its state now, and keeps the answer for this member's report.
func (a *Agent) probe(ctx context.Context, name string) (reading, error) {
	began := time.Now()
	s, err := a.service(ctx, name)
	if err != nil {
		return reading{}, err
	}
	got, err := a.Host.Probe(ctx, name)
	if ctx.Err() != nil {
		return reading{}, ctx.Err()
	}
	if err != nil {
		got = host.Probe{Image: s.Image, Reason: "it could not be probed: " + ledger.Brief(err)}
	}
	if got.Image != s.Image {
		return a.probe(ctx, name) // a switch came between
	}
	r := reading{Running: got.Version, Mismatch: got.Stale, Instance: model.Instance{Service: name, Version: s.Version, Image: s.Image,
		Healthy: got.Healthy, Reason: got.Reason, Leader: got.Leader, Timeout: s.Timeout, Commands: orNil(s.Commands),
		DebVersion: a.debVersion(s), Packaged: s.Packaged, MaxUnavailable: s.MaxUnavailable, Issues: orNil(s.Issues)}}
	if got.Version != "" && !manifest.SameVersion(got.Version, s.Version) {
		r.Mismatch = fmt.Sprintf("it reports version %s, not %s", got.Version, s.Version)
		if strings.HasPrefix(s.Version, got.Version+"-") {
			r.Mismatch += " (the manifest's version must be what running-version prints, without a distribution's suffix)"
		}
	}
	if r.Mismatch != "" && r.Healthy && !s.Switching {
		r.Issues = append(slices.Clone(r.Issues), r.Mismatch+": restart it")
	}
	a.keep(began, r.Instance)
	return r, nil
}

// debVersion returns the Debian version of a service if the cluster may record it.
func (a *Agent) debVersion(s host.Service) string {
	if s.DebVersion == "" {
		return ""
	}
	if p, err := a.ledger.Look(); err != nil || fsm.GateDebVersions(p.Cluster) != nil {
		return ""
	}
	return s.DebVersion
}

// orNil makes an empty list equal to one that was read from the record.
func orNil(list []string) []string {
	if len(list) == 0 {
		return nil
	}
	return list
}

// keep stores the result of a probe, unless a later probe has ended already.
func (a *Agent) keep(began time.Time, state model.Instance) {
	in := a.instance(state.Service)
	a.mu.Lock()
	defer a.mu.Unlock()
	if began.Before(in.probed) {
		return
	}
	in.latest = state.Reason
	if !in.probed.IsZero() && !in.state.Healthy && !state.Healthy && in.state.Image == state.Image {
		state.Reason = in.state.Reason
	}
	if !reflect.DeepEqual(in.state, state) {
		a.Wake()
	}
	in.state, in.probed = state, began
}
