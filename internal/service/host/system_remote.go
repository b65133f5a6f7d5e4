package host

import (
	"context"
	"net/netip"
	"slices"

	"github.com/theseusd/theseus/internal/service/host/condition"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
)

// levelFor returns the lowest HelperLevel that understands a request, or 0 if that is below systemLevel.
func (r remote) levelFor(q Request) int {
	registered := func(name string) bool { return service{r.config.Root, name}.registered() }
	switch {
	case slices.Contains([]Operation{OpCondition, OpRestartOthers, OpHold}, q.Operation):
		return wholeHostLevel
	case q.Operation.OfHost(), slices.Contains([]Operation{OpStop, OpStart, OpHandOver}, q.Operation):
		return systemLevel
	case slices.ContainsFunc(q.Services, registered), manifest.Level8(string(q.Command)) != "":
		return systemLevel
	}
	return 0
}

// partialHelper describes a helper below wholeHostLevel.
const partialHelper = "the root helper is older than theseusd: it sees no other units or mounts, and may miss security updates"

func (r remote) Enabled() bool { return Local{r.config}.Enabled() }

func (r remote) StrayManifests() []string { return Local{r.config}.StrayManifests() }

func (r remote) Status(ctx context.Context) (model.HostStatus, error) {
	a, err := r.call(ctx, Request{Operation: OpStatus}, nil)
	if err == nil && a.Level < wholeHostLevel {
		a.Status.Warnings = append(a.Status.Warnings, partialHelper+": "+updateHelper)
	}
	return a.Status, err
}

func (r remote) Check(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	a, err := r.call(ctx, Request{Operation: OpCheck, Order: order}, nil)
	if err == nil && a.Level < wholeHostLevel {
		f := model.Finding{Name: pass.FindingHelper, Severity: model.Advice, What: partialHelper, Remedy: updateHelper}
		if order.RestartOthers {
			f.Severity = model.Hard
		}
		a.Findings = append(a.Findings, f)
	}
	return a.Findings, err
}

func (r remote) Condition(ctx context.Context) (condition.Condition, error) {
	a, err := r.call(ctx, Request{Operation: OpCondition}, nil)
	if a.Error != "" && a.Level < wholeHostLevel {
		return condition.Condition{Unknown: "the root helper is older than theseusd"}, nil
	}
	return a.Condition, err
}

func (r remote) RestartOthers(ctx context.Context) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpRestartOthers}, nil)
	return a.Result, err
}

func (r remote) Hold(ctx context.Context, service string) error {
	_, err := r.call(ctx, Request{Operation: OpHold, Services: []string{service}}, nil)
	return err
}

func (r remote) Freeze(ctx context.Context, run string, order model.HostRun) (Frozen, error) {
	a, err := r.call(ctx, Request{Operation: OpFreeze, Run: run, Order: order}, nil)
	return a.Frozen, err
}

func (r remote) Needs(ctx context.Context, run string) (Needs, error) {
	a, err := r.call(ctx, Request{Operation: OpNeeds, Run: run}, nil)
	return a.Needs, err
}

func (r remote) Patch(ctx context.Context, run string) (system.Progress, error) {
	a, err := r.call(ctx, Request{Operation: OpPatch, Run: run}, nil)
	return a.Progress, err
}

func (r remote) Reboot(ctx context.Context, boot string) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpReboot, Boot: boot}, nil)
	return a.Result, err
}

func (r remote) Stop(ctx context.Context, service string) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpStop, Services: []string{service}}, nil)
	return a.Result, err
}

func (r remote) Start(ctx context.Context, service string) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpStart, Services: []string{service}}, nil)
	return a.Result, err
}

// HandOver implements System. A root helper below systemLevel does not support successors, so it is asked to
// run the hand-over command without them.
func (r remote) HandOver(ctx context.Context, service, image string, successors []netip.Addr, done int) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpHandOver, Services: []string{service}, Image: image, Successors: successors, Done: done}, nil)
	if a.Error != "" && a.Level < systemLevel {
		return r.Run(ctx, service, image, manifest.HandOver)
	}
	return a.Result, err
}
