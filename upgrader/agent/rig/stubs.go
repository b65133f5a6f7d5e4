package rig

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// Call records a call that has an effect, and returns its prepared answer.
func (r *Rig) Call(name string) (host.Result, error) {
	defer r.Lock()()
	r.Calls = append(r.Calls, name)
	if err := r.Errs[name]; step.IsFailure(err) {
		return host.Result{Failure: err.Error()}, nil
	}
	return host.Result{}, r.Errs[name]
}

type stubHost struct {
	host.Host
	r *Rig
}

func (h stubHost) Services(context.Context, ...string) ([]host.Service, error) {
	defer h.r.Lock()()
	return slices.Clone(h.r.Services), nil
}

func (h stubHost) Probe(_ context.Context, service string) (host.Probe, error) {
	defer h.r.Lock()()
	for _, change := range h.r.later {
		change()
	}
	p, i := h.r.Probes[service], slices.IndexFunc(h.r.Services, func(s host.Service) bool { return s.Name == service })
	p.Image, p.Healthy = h.r.Services[i].Image, p.Reason == ""
	return p, h.r.Errs["probe"]
}

func (h stubHost) Run(_ context.Context, _, _ string, c manifest.Command) (host.Result, error) {
	if h.r.Strands && c == manifest.SafeToStop {
		return host.Result{Failure: "too new", Strands: true}, nil
	}
	return h.r.Call(string(c))
}
func (h stubHost) Switch(context.Context, string, string) (host.Result, error) {
	return h.r.Call("switch")
}
func (h stubHost) Resume(context.Context, string) (host.Result, error) { return h.r.Call("resume") }
func (h stubHost) Drift(context.Context, string) ([]string, error) {
	return h.r.Services[0].Issues, nil
}
func (h stubHost) Inspect(context.Context, string, string) (host.Inspection, error) {
	return h.r.Inspection, nil
}
func (stubHost) Log(context.Context, string) (model.LogExcerpt, error) {
	return model.LogExcerpt{Unit: "db", End: "x"}, nil
}
func (h stubHost) Prune(context.Context, string, []string) error {
	return step.ResultError(h.r.Call("prune"))
}

type stubSystem struct {
	host.System
	r *Rig
}

func (stubSystem) AwaitsContact() bool { return false }

func (stubSystem) Refresh(context.Context) (bool, error) { return false, nil }

func (stubSystem) Withhold(context.Context, string, []model.PackageVersion, []model.PackageChange) error {
	return nil
}

func (stubSystem) Review(context.Context, string) (host.Review, error) { return host.Review{}, nil }

func (s stubSystem) KeepNote(_ context.Context, note []byte) error {
	defer s.r.Lock()()
	if err := s.r.Errs["keep note"]; err != nil {
		return err
	}
	s.r.RootNote = note
	return nil
}

func (s stubSystem) Note(context.Context) ([]byte, error) {
	defer s.r.Lock()()
	return s.r.RootNote, nil
}

func (stubSystem) KeepAs(context.Context, string, host.Lineage) error { return nil }

func (s stubSystem) Shield(_ context.Context, _ string, services []string) error {
	return step.ResultError(s.r.Call(fmt.Sprint("shield ", services)))
}

func (s stubSystem) RestartPostponed(context.Context, string) (host.Result, error) {
	return s.r.Call("restart postponed")
}

func (stubSystem) Links(context.Context, string, []string) (host.Links, error) {
	return host.Links{}, nil
}

func (s stubSystem) Enabled() bool {
	defer s.r.Lock()()
	return !s.r.Disabled
}

func (s stubSystem) Status(context.Context) (model.HostStatus, error) {
	return model.HostStatus{Enabled: s.Enabled(), SecurityUpdates: 1}, step.ResultError(s.r.Call("status"))
}

func (s stubSystem) Needs(context.Context, string) (host.Needs, error) { return s.r.Needs, nil }
func (s stubSystem) Check(context.Context, model.HostRun) ([]model.Finding, error) {
	return s.r.Found, nil
}
func (stubSystem) Condition(context.Context) (condition.Condition, error) {
	return condition.Condition{}, nil
}
func (stubSystem) OwnTest(context.Context) (host.OwnTest, error) { return host.OwnTest{}, nil }
func (s stubSystem) Start(_ context.Context, service string) (host.Result, error) {
	return s.r.Call("start " + service)
}

func (s stubSystem) Freeze(context.Context, string, []string, model.HostRun) (host.Frozen, error) {
	return host.Frozen{Needs: s.r.Needs}, step.ResultError(s.r.Call("download"))
}

func (s stubSystem) Stop(_ context.Context, service string) (host.Result, error) {
	result, err := s.r.Call("stop " + service)
	result.Killed = s.r.Services[0].Killed
	return result, err
}

func (s stubSystem) Patch(context.Context, string) (system.Progress, error) {
	return system.Progress{Waits: s.r.Needs.Locked, Done: s.r.Needs.Locked == ""}, nil
}

func (s stubSystem) Reboot(context.Context, string) (host.Result, error) {
	s.r.Needs.Boot.ID = "second"
	return s.r.Call("reboot")
}

func (s stubSystem) HandOver(_ context.Context, _, _ string, to host.Successors) (host.Result, error) {
	if s.r.Strands && !to.MayStrand {
		return host.Result{Failure: "too new"}, nil
	}
	return s.r.Call(fmt.Sprintf("hand-over %d/%d", to.Done, len(to.Addresses)))
}

// stubCluster accepts every proposal without applying it.
type stubCluster struct {
	nodetest.NoCluster
	nodetest.NoRecords
	nodetest.NoLoop
	r *Rig
}

func (c stubCluster) Wake() {
	defer c.r.Lock()()
	c.r.Wakes++
}

func (c stubCluster) View(read func(*fsm.View) error) error {
	defer c.r.Lock()()
	return cmp.Or(c.r.Errs["view"], read(c.r.records.View()))
}

func (c stubCluster) Propose(_ context.Context, command fsm.Command) (fsm.Answer, error) {
	defer c.r.Lock()()
	c.r.Proposed = append(c.r.Proposed, command)
	return fsm.Answer{}, c.r.Errs["propose"]
}

func (c stubCluster) Call(_ context.Context, id, path string, _, out any) error {
	switch path {
	case "/service/once":
		return step.ResultError(c.r.Call("once on " + id))
	case "/host/check", "/host/plan", "/host/ranks":
		return step.ResultError(c.r.Call(path))
	}
	defer c.r.Lock()()
	if path == "/service/probe" {
		raw, err := json.Marshal(c.r.Peer)
		return cmp.Or(err, json.Unmarshal(raw, out), c.r.Errs[id])
	}
	return c.r.Errs[id]
}

func (c stubCluster) Ping(_ context.Context, id string) error {
	defer c.r.Lock()()
	return c.r.Errs[id]
}

func (stubCluster) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}
func (stubCluster) ReadIndex(context.Context) error                                    { return nil }
func (c stubCluster) Leading() bool                                                    { return c.r.Leading }
func (c stubCluster) Voters() []string                                                 { return c.r.Voters }
func (c stubCluster) HandOver(_ context.Context, to string) error {
	return step.ResultError(c.r.Call("raft to " + to))
}

// Proposals returns the bodies of the proposed commands of one type.
func Proposals[T any](r *Rig, op fsm.Op) (bodies []T) {
	for _, c := range r.Proposed {
		if c.Op == op {
			var body T
			r.Must(json.Unmarshal(c.Body, &body))
			bodies = append(bodies, body)
		}
	}
	return bodies
}
