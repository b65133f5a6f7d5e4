package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/condition"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// call records a call that has an effect, and returns its prepared answer.
func (r *rig) call(name string) (host.Result, error) {
	defer r.lock()()
	r.calls = append(r.calls, name)
	if err := r.errs[name]; isFailure(err) {
		return host.Result{Failure: err.Error()}, nil
	}
	return host.Result{}, r.errs[name]
}

type stubHost struct {
	host.Host
	r *rig
}

func (h stubHost) Services(context.Context) ([]host.Service, error) {
	defer h.r.lock()()
	return slices.Clone(h.r.services), nil
}

func (h stubHost) Probe(_ context.Context, service string) (host.Probe, error) {
	defer h.r.lock()()
	for _, change := range h.r.later {
		change()
	}
	p, i := h.r.probes[service], slices.IndexFunc(h.r.services, func(s host.Service) bool { return s.Name == service })
	p.Image, p.Healthy = h.r.services[i].Image, p.Reason == ""
	return p, h.r.errs["probe"]
}

func (h stubHost) Run(_ context.Context, _, _ string, c manifest.Command) (host.Result, error) {
	return h.r.call(string(c))
}
func (h stubHost) Switch(context.Context, string, string) (host.Result, error) {
	return h.r.call("switch")
}
func (h stubHost) Resume(context.Context, string) (host.Result, error) { return h.r.call("resume") }
func (h stubHost) Drift(context.Context, string) ([]string, error) {
	return h.r.services[0].Issues, nil
}
func (h stubHost) Inspect(context.Context, string, string) (host.Inspection, error) {
	return h.r.inspection, nil
}
func (stubHost) Log(context.Context, string) (string, error) { return "its log", nil }
func (h stubHost) Prune(context.Context, string, []string) error {
	return resultError(h.r.call("prune"))
}

type stubSystem struct {
	host.System
	r *rig
}

func (stubSystem) AwaitsContact() bool { return false }

func (stubSystem) Refresh(context.Context) (bool, error) { return false, nil }

func (s stubSystem) Enabled() bool {
	defer s.r.lock()()
	return !s.r.disabled
}

func (s stubSystem) Status(context.Context) (model.HostStatus, error) {
	return model.HostStatus{Enabled: s.Enabled(), SecurityUpdates: 1}, resultError(s.r.call("status"))
}

func (s stubSystem) Needs(context.Context, string) (host.Needs, error) { return s.r.needs, nil }
func (s stubSystem) Check(context.Context, model.HostRun) ([]model.Finding, error) {
	return s.r.found, nil
}
func (stubSystem) Condition(context.Context) (condition.Condition, error) {
	return condition.Condition{}, nil
}
func (s stubSystem) Start(_ context.Context, service string) (host.Result, error) {
	return s.r.call("start " + service)
}

func (s stubSystem) Freeze(context.Context, string, []string, model.HostRun) (host.Frozen, error) {
	return host.Frozen{Needs: s.r.needs}, resultError(s.r.call("download"))
}

func (s stubSystem) Stop(_ context.Context, service string) (host.Result, error) {
	result, err := s.r.call("stop " + service)
	result.Killed = s.r.services[0].Killed
	return result, err
}

func (s stubSystem) Patch(context.Context, string) (system.Progress, error) {
	return system.Progress{Waits: s.r.needs.Locked, Done: s.r.needs.Locked == ""}, nil
}

func (s stubSystem) Reboot(context.Context, string) (host.Result, error) {
	s.r.needs.Boot.ID = "second"
	return s.r.call("reboot")
}

func (s stubSystem) HandOver(_ context.Context, _, _ string, successors []netip.Addr, done int) (host.Result, error) {
	return s.r.call(fmt.Sprintf("hand-over %d/%d", done, len(successors)))
}

// stubCluster accepts every proposal without applying it.
type stubCluster struct{ r *rig }

func (c stubCluster) View(read func(*fsm.View) error) error {
	defer c.r.lock()()
	return cmp.Or(c.r.errs["view"], read(c.r.records.View()))
}

func (c stubCluster) Propose(_ context.Context, command fsm.Command) (fsm.Answer, error) {
	defer c.r.lock()()
	c.r.proposed = append(c.r.proposed, command)
	return fsm.Answer{}, c.r.errs["propose"]
}

func (c stubCluster) Call(_ context.Context, id, path string, _, out any) error {
	switch path {
	case pathOnce:
		return resultError(c.r.call("once on " + id))
	case pathHostCheck, pathHostPlan, pathRanks:
		return resultError(c.r.call(path))
	}
	defer c.r.lock()()
	if answer, is := out.(*probeAnswer); is {
		answer.Instance = c.r.peer
	}
	return c.r.errs[id]
}

func (stubCluster) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}
func (stubCluster) ReadIndex(context.Context) error                                    { return nil }
func (c stubCluster) Leading() bool                                                    { return c.r.leading }
func (c stubCluster) Voters() []string                                                 { return c.r.voters }
func (c stubCluster) HandOver(_ context.Context, to string) error {
	return resultError(c.r.call("raft to " + to))
}

// proposals returns the bodies of the proposed commands of one type.
func proposals[T any](r *rig, op fsm.Op) (bodies []T) {
	for _, c := range r.proposed {
		if c.Op == op {
			var body T
			r.must(json.Unmarshal(c.Body, &body))
			bodies = append(bodies, body)
		}
	}
	return bodies
}
