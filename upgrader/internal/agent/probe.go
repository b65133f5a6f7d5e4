package agent

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// reading is the state of an instance according to one probe.
type reading struct {
	model.Instance
	// Mismatch is set if the process is not known to run the current tree, or reports another version.
	Mismatch string `json:"mismatch,omitempty"`
	Stale    bool   `json:"stale,omitempty"`   // a process runs another tree
	Running  string `json:"running,omitempty"` // from running-version
	// Defect is the error of the manifest's running-version command, if it failed.
	Defect  string `json:"defect,omitempty"`
	Process string `json:"process,omitempty"` // see host.Probe

	// The following fields give details about an unhealthy instance.
	Starting bool `json:"starting,omitempty"` // it or its host is starting or shutting down, or it could not be probed
	Crashed  bool `json:"crashed,omitempty"`  // it or a companion has died lately
	Serves   bool `json:"serves,omitempty"`   // it has crashed, but passes its probes again
	Down     bool `json:"down,omitempty"`     // systemd has stopped restarting it
}

// check returns a failure unless the instance is healthy and runs image.
func (r reading) check(image string) error {
	switch {
	case r.Image != image:
		return failure("its link named current points to another tree")
	case !r.Healthy:
		return failure(cmp.Or(r.Reason, "it is not healthy"))
	}
	return failureOf(cmp.Or(r.Mismatch, r.Defect))
}

// probe asks an instance for its state now, and keeps the answer for this member's report. A healthy instance
// becomes unhealthy only after as many failed probes in a row as the manifest's failure-threshold.
func (a *Agent) probe(ctx context.Context, name string) (reading, error) {
	a.notice(name)
	return a.observe(ctx, name)
}

// observe is probe for the routine ones, after which an idle instance stays idle.
func (a *Agent) observe(ctx context.Context, name string) (reading, error) {
	for failures := 1; ; failures++ {
		began := time.Now()
		s, got, err := a.probeOnce(ctx, name)
		if err != nil {
			return reading{}, err
		}
		if r, final := a.judge(began, s, got, failures >= s.Threshold); final {
			return r, nil
		}
		if err := sleep(ctx, a.Poll); err != nil {
			return reading{}, err
		}
	}
}

func (a *Agent) probeOnce(ctx context.Context, name string) (s host.Service, got host.Probe, err error) {
	if s, err = a.service(ctx, name); err != nil {
		return s, got, err
	}
	got, err = a.Host.Probe(ctx, name)
	if ctx.Err() != nil {
		return s, got, ctx.Err()
	}
	if err != nil { // for example, the host is shutting down and the root helper has already exited
		got = host.Probe{Image: s.Image, Starting: true, Reason: "it could not be probed: " + ledger.Brief(err)}
	}
	if got.Image != s.Image {
		return a.probeOnce(ctx, name) // a switch happened during the probe
	}
	return s, got, nil
}

// judge adds a probe to the instance's history, and returns the resulting reading. It also reports whether the
// reading is final. A fault that may be transient needs another probe, and is final only if last is set.
func (a *Agent) judge(began time.Time, s host.Service, got host.Probe, last bool) (r reading, final bool) {
	r = a.read(s, got)
	in, now := a.instance(s.Name), time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	if got.NoCluster != "" && !in.noCluster {
		a.Log.Info("a service does not name its cluster", "service", s.Name, "reason", got.NoCluster)
	}
	in.noCluster = got.NoCluster != ""
	if got.NoPeers != "" && !in.noPeers {
		a.Log.Info("a service does not list its peers", "service", s.Name, "reason", got.NoPeers)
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
	}
	doubtful := r.Healthy && got.Unproven+r.Defect != "" || !r.Healthy && h.well && !r.Crashed
	if doubtful && !last && !s.Switching {
		return r, false
	}
	h.well = r.Healthy
	a.keep(in, began, r.Instance)
	in.expires = a.nextExpiry(s)
	return r, true
}

// nextExpiry returns the time by which the next probe of a service must have ended.
func (a *Agent) nextExpiry(s host.Service) time.Time {
	return time.Now().Add(restPolls*a.Poll + s.ProbeLimit + answerAge)
}

// read turns a probe into a reading.
func (a *Agent) read(s host.Service, got host.Probe) reading {
	r := reading{Running: got.Version, Mismatch: got.Stale, Stale: got.Stale != "", Defect: got.NoVersion, Process: got.Process, Down: got.Down,
		Instance: model.Instance{Service: s.Name, Version: s.Version, Image: s.Image,
			Healthy: got.Healthy, Reason: got.Reason, Leader: got.Leader, Timeout: s.Timeout, Commands: orNil(s.Commands),
			DebVersion: a.debVersion(s), Packaged: s.Packaged, MaxUnavailable: s.MaxUnavailable, Issues: orNil(s.Issues)}}
	r.Cluster, r.ClusterID = got.Cluster, got.ClusterID
	r.ClusterFrom = got.ClusterFrom
	if got.ListsPeers {
		r.Peers = append([]string{}, strings.Fields(got.Peers)...) // nil would keep the earlier list
	}
	if recipes.KnowsCluster(s.Recipe) {
		r.Program = s.Recipe
	}
	if r.Registered = s.Registered; s.Registered {
		if manifest.SameVersion(got.Version, got.Version) { // record only the expected version: arbitrary output could rewrite the record on every probe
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

// forget resets the history of an instance after a switch.
func (a *Agent) forget(service string) {
	in := a.instance(service)
	a.mu.Lock()
	defer a.mu.Unlock()
	in.history = history{since: time.Now()}
}

// withLog adds the end of the service's log to a failure.
func (a *Agent) withLog(ctx context.Context, service, reason string) string {
	switch log, err := a.Host.Log(ctx, service); {
	case err != nil:
		a.Log.Warn("could not read the log of a service", "service", service, "error", err)
	case log != "":
		return reason + "; " + log
	}
	return reason
}

// debVersion returns the Debian version of a service if the cluster's protocol level allows recording it.
func (a *Agent) debVersion(s host.Service) string {
	if s.DebVersion == "" {
		return ""
	}
	if p, err := a.ledger.Look(); err != nil || fsm.GateDebVersions(p.Cluster) != nil {
		return ""
	}
	return s.DebVersion
}

// orNil returns nil for an empty list, so that the result equals an empty list that was read from the record.
func orNil(list []string) []string {
	if len(list) == 0 {
		return nil
	}
	return list
}

// keep stores the result of a probe, unless a later probe has already finished. The caller holds a.mu.
func (a *Agent) keep(in *instance, began time.Time, state model.Instance) {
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
		a.Wake()
	}
	in.state, in.probed = state, began
}
