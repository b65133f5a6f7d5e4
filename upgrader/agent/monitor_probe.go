package agent

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Reading is the state of an instance according to one probe.
type Reading struct {
	model.Instance
	// Mismatch is set if the process is not known to run the current tree, or reports another version.
	Mismatch string `json:"mismatch,omitempty"`
	Stale    bool   `json:"stale,omitempty"`   // a process runs another tree
	Running  string `json:"running,omitempty"` // from running-version
	// Defect is the error of the manifest's running-version command, if it failed.
	Defect  string `json:"defect,omitempty"`
	Process string `json:"process,omitempty"` // see host.Probe

	// Faltered is set if an earlier try of this probe has failed.
	Faltered bool `json:"faltered,omitempty"`

	// The following fields give details about an unhealthy instance.
	Starting bool `json:"starting,omitempty"` // it or its host is starting or shutting down, or it could not be probed
	Crashed  bool `json:"crashed,omitempty"`  // it or a companion has died lately
	Serves   bool `json:"serves,omitempty"`   // it has crashed, but passes its probes again
	Unserved bool `json:"unserved,omitempty"` // it passes its probes, but has lost a client check
	Down     bool `json:"down,omitempty"`     // systemd has stopped restarting it

	StoppedByHand bool   `json:"stopped-by-hand,omitempty"` // see host.Probe
	Unit          string `json:"unit,omitempty"`            // likewise
	Recovering    bool   `json:"recovering,omitempty"`      // it has died only once lately, and systemd restarts it
	Syncing       bool   `json:"syncing,omitempty"`         // it copies or loads its data, or changes its role
	Full          bool   `json:"full,omitempty"`            // it has turned the probe away, because it is full or limits its clients
}

// Check returns a failure unless the instance is healthy and runs image.
func (r Reading) Check(image string) error {
	switch {
	case r.Image != image:
		return step.Failure("its link named current points to another tree")
	case !r.Healthy:
		return step.Failure(cmp.Or(r.Reason, "it is not healthy"))
	}
	return step.FailureOf(cmp.Or(r.Mismatch, r.Defect))
}

// Probe asks an instance for its state now, and keeps the answer for this member's report. A healthy instance
// becomes unhealthy only after as many failed probes in a row as the manifest's failure-threshold.
func (mon *Monitor) Probe(ctx context.Context, name string) (Reading, error) {
	mon.notice(name)
	return mon.Observe(ctx, name)
}

// Observe is Probe for the routine ones, after which an idle instance stays idle.
func (mon *Monitor) Observe(ctx context.Context, name string) (Reading, error) {
	for failures := 1; ; failures++ {
		began := time.Now()
		s, got, err := mon.probeOnce(ctx, name)
		if err != nil {
			return Reading{}, err
		}
		if r, final := mon.judge(began, s, got, mon.unserved(ctx, s, got), failures >= s.Threshold); final {
			r.Faltered = failures > 1
			return r, nil
		}
		if err := sleep.OrErr(ctx, mon.Poll); err != nil {
			return Reading{}, err
		}
	}
}

func (mon *Monitor) probeOnce(ctx context.Context, name string) (s host.Service, got host.Probe, err error) {
	if s, err = mon.Service(ctx, name); err != nil {
		return s, got, err
	}
	got, err = mon.Host.Probe(ctx, name)
	if ctx.Err() != nil {
		return s, got, ctx.Err()
	}
	if err != nil { // for example, the host is shutting down and the root helper has already exited
		got = host.Probe{Image: s.Image, Starting: true, Reason: "it could not be probed: " + ledger.Brief(err)}
	}
	if got.Image != s.Image {
		return mon.probeOnce(ctx, name) // a switch happened during the probe
	}
	return s, got, nil
}

// judge adds a probe to the instance's history, and returns the resulting reading. It also reports whether the
// reading is final. A fault that may be transient needs another probe, and is final only if last is set.
func (mon *Monitor) judge(began time.Time, s host.Service, got host.Probe, unserved string, last bool) (r Reading, final bool) {
	r = mon.read(s, got)
	in, now := mon.instance(s.Name), time.Now()
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if got.NoCluster != "" && !in.noCluster {
		mon.Log.Info("a service does not name its cluster", "service", s.Name, "reason", got.NoCluster)
	}
	in.noCluster = got.NoCluster != ""
	if got.NoPeers != "" && !in.noPeers {
		mon.Log.Info("a service does not list its peers", "service", s.Name, "reason", got.NoPeers)
	}
	in.noPeers = got.NoPeers != ""
	h := &in.history
	if h.unit != s.Place.Unit {
		*h = history{since: h.since, unit: s.Place.Unit}
	}
	if began.Before(h.since) || s.Switching {
		h = &history{}
	}
	if got.Process != h.process { // a loop of restarts shows only in frequent probes
		in.noticed = now
	}
	crash := h.note(now, got)
	r.Recovering = h.recovering(now, got)
	r.Syncing = syncing(got)
	companion := h.companion(got)
	if crash == "" && got.Healthy && in.onTrial == s.Image && companion != "" {
		if !last && !s.Switching {
			return r, false
		}
		crash = companion + ", although that unit was running until it was stopped together with " + s.Name
	}
	if crash != "" {
		r.Healthy, r.Crashed, r.Serves, r.Reason = false, true, got.Healthy, crash
	} else {
		r.Starting = h.starting(now, got, s.Timeout)
		r.Full = got.Full && !got.Down
	}
	unproven := r.Healthy && got.Unproven+r.Defect != ""
	newlyIll := !r.Healthy && h.well && !r.Crashed
	doubtful := unproven || newlyIll
	if doubtful && !last && !s.Switching {
		return r, false
	}
	h.well = r.Healthy
	if r.Healthy && unserved != "" {
		r.Healthy = false
		r.Unserved = true
		r.Reason = unserved
	}
	mon.keep(in, began, r.Instance)
	in.expires = mon.nextExpiry(s)
	return r, true
}

// nextExpiry returns the time by which the next probe of a service must have ended.
func (mon *Monitor) nextExpiry(s host.Service) time.Time {
	return time.Now().Add(RestPolls*mon.Poll + s.ProbeLimit + AnswerAge)
}

// read turns a probe into a reading.
func (mon *Monitor) read(s host.Service, got host.Probe) Reading {
	r := Reading{Running: got.Version, Mismatch: got.Stale, Stale: got.Stale != "", Defect: got.NoVersion,
		Process: got.Process, Down: got.Down, StoppedByHand: got.StoppedByHand, Unit: got.Unit,
		Instance: model.Instance{Service: s.Name, Version: s.Version, Image: s.Image,
			Healthy: got.Healthy, Reason: got.Reason, Leader: got.Leader, Timeout: s.Timeout, Commands: orNil(s.Commands),
			DebVersion: s.DebVersion, Packaged: s.Packaged, MaxUnavailable: s.MaxUnavailable, Issues: orNil(s.Issues)}}
	r.Cluster, r.ClusterID = got.Cluster, got.ClusterID
	r.ClusterFrom = got.ClusterFrom
	r.Fronts, r.Since = orNil(s.Fronts), s.Since
	for _, image := range s.Earlier {
		r.Earlier = append(r.Earlier, model.ShortImage(image))
	}
	if s.Held {
		r.Hold = &s.Hold
	}
	if got.ListsPeers {
		r.Peers = append([]string{}, strings.Fields(got.Peers)...) // nil would keep the earlier list
	}
	if recipe.KnowsCluster(s.Recipe) {
		r.Program = s.Recipe
	}
	if r.Registered = s.Registered; s.Registered {
		// Record only the expected version: arbitrary output could rewrite the record on every probe.
		if manifest.SameVersion(got.Version, got.Version) {
			r.Version = got.Version
		}
	} else if got.Version != "" && !manifest.SameVersion(got.Version, s.Version) {
		r.Mismatch = fmt.Sprintf("it reports version %s, not %s", got.Version, s.Version)
		if strings.HasPrefix(s.Version, got.Version+"-") {
			r.Mismatch += " (the manifest's version must be what running-version prints, without a distribution's suffix)"
		}
	}
	remedy := "restart it"
	if got.Unproven != "" {
		r.Mismatch, remedy = got.Unproven, "check the manifest's unit field, and that unit's ExecStart="
	}
	if r.Mismatch != "" && r.Healthy && !s.Switching {
		r.Issues = append(slices.Clone(r.Issues), r.Mismatch+": "+remedy)
	}
	return r
}

// Forget resets the history of an instance after a switch.
func (mon *Monitor) Forget(service string) {
	in := mon.instance(service)
	mon.mu.Lock()
	defer mon.mu.Unlock()
	in.history = history{since: time.Now()}
}

// orNil returns nil for an empty list, so that the result equals an empty list that was read from the record.
func orNil(list []string) []string {
	if len(list) == 0 {
		return nil
	}
	return list
}

// keep stores the result of a probe, unless a later probe has already finished. The caller holds mon.mu.
func (mon *Monitor) keep(in *instance, began time.Time, state model.Instance) {
	if began.Before(in.probed) {
		return
	}
	if in.latest = state.Reason; state.Registered {
		state.Version = cmp.Or(state.Version, in.state.Version)
	}
	carryCluster(&state, in.state)
	if !in.probed.IsZero() && !in.state.Healthy && !state.Healthy && in.state.Image == state.Image {
		state.Reason = in.state.Reason
	}
	if !reflect.DeepEqual(in.state, state) || in.expired() {
		in.noticed = time.Now()
		mon.Loop.Wake()
	}
	in.state, in.probed = state, began
}

// UnlessUnhealthy returns err, unless it is a failure and the service's instance is unhealthy.
func (mon *Monitor) UnlessUnhealthy(ctx context.Context, service string, err error) error {
	if step.IsFailure(err) {
		if r, probeErr := mon.Probe(ctx, service); probeErr == nil && !r.Healthy {
			return nil
		}
	}
	return err
}

// Hopeless reports whether it is pointless to wait for a newly started instance: it has crashed, systemd has
// given up on it, or it is healthy but runs the wrong version.
func (r Reading) Hopeless() bool { return r.Healthy && r.Mismatch != "" || r.Crashed || r.Down }

// ProbeAll probes every service of this host. The error describes the first unhealthy service, and bad is the
// result of its probe. One that a failed offline migration keeps stopped is no error, since the ways out of that wait
// for the end of the work on the host.
func (mon *Monitor) ProbeAll(ctx context.Context) (all map[string]Reading, bad Reading, err error) {
	services, err := mon.Host.Services(ctx)
	if err != nil {
		return nil, bad, err
	}
	readings, errs := make([]Reading, len(services)), make([]error, len(services))
	var wg sync.WaitGroup
	for i, s := range services {
		wg.Go(func() { readings[i], errs[i] = mon.Probe(ctx, s.Name) })
	}
	wg.Wait()
	all = map[string]Reading{}
	for i, r := range readings {
		if errs[i] != nil {
			return nil, bad, errs[i]
		}
		all[r.Service] = r
		if r.Healthy || services[i].Held {
			continue
		}
		if err == nil || r.Hopeless() {
			bad, err = r, step.Failure(fmt.Sprintf("%s is not healthy: %s", r.Service, r.Reason))
		}
	}
	return all, bad, err
}
