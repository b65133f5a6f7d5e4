package api

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/internal/estate/estatefile"
	"github.com/theseusd/theseus/internal/estate/hostreport"
	"github.com/theseusd/theseus/model"
)

// singleRun stands in for the optional fields of Deps. It serves the routes that need only one run and one schedule.
type singleRun struct{ Deps }

var errSingleRun = model.Problemf(model.Refused,
	"this server supports neither labels, roles, reports, withheld versions, named schedules nor runs by ID")

func (d Deps) withDefaults() Deps {
	single := &singleRun{d}
	d.Estate = cmp.Or[estate](d.Estate, single)
	d.Withholder = cmp.Or[withholder](d.Withholder, single)
	d.Setup = cmp.Or[hostSetup](d.Setup, single)
	d.Runs = cmp.Or[runs](d.Runs, single)
	d.RunControl = cmp.Or[runControl](d.RunControl, single)
	d.Roles = cmp.Or[roles](d.Roles, single)
	d.Patching = cmp.Or[patchStatus](d.Patching, single)
	d.Clients = cmp.Or[serviceDetails](d.Clients, single)
	d.Updates = cmp.Or[updateLister](d.Updates, single)
	d.Calls = cmp.Or[serviceCalls](d.Calls, single)
	d.Guards = cmp.Or[guards](d.Guards, single)
	return d
}

func (*singleRun) ServiceCalls() ([]string, error) { return nil, nil }

func (*singleRun) WatchGuards() (func() ([]string, error), error) {
	return func() ([]string, error) { return nil, nil }, nil
}

func (*singleRun) ScheduleReliance(context.Context, model.PatchSchedule) (string, error) {
	return "", nil
}
func (*singleRun) RunReliance(context.Context, string) (string, error) { return "", nil }

func (s *singleRun) ListOn(ctx context.Context, selector string, _ bool) ([]model.Host, error) {
	if selector != "" {
		return nil, errSingleRun
	}
	return s.Hosts.List(ctx)
}

func (s *singleRun) StartRun(ctx context.Context, order model.HostRun, options []byte, by string) (string, error) {
	return "", s.Hosts.Start(ctx, order, options, by)
}

func (s *singleRun) StartRestart(ctx context.Context, service string, body []byte, by string) (string, error) {
	return "", s.Services.Restart(ctx, service, body, by)
}

func (s *singleRun) NamedSchedule(name string) (model.PatchScheduleStatus, error) {
	if name != "" {
		return model.PatchScheduleStatus{}, errSingleRun
	}
	return s.Hosts.Schedule()
}

func (s *singleRun) RemoveNamedSchedule(ctx context.Context, name, by string) error {
	if name != "" {
		return errSingleRun
	}
	return s.Hosts.RemoveSchedule(ctx, by)
}

func (s *singleRun) ProfileOf(string) (model.Profile, error) { return s.Status.Profile() }

func (*singleRun) Label(context.Context, []string, model.Labels, []string) error { return errSingleRun }
func (*singleRun) Schedules() ([]model.PatchScheduleStatus, error)               { return nil, errSingleRun }
func (*singleRun) Retention() (none model.RetentionStatus, _ error)              { return none, errSingleRun }
func (*singleRun) SetRetention(context.Context, model.Retention) error           { return errSingleRun }
func (*singleRun) Runs(bool) ([]model.Run, error)                                { return nil, errSingleRun }
func (*singleRun) Continue(context.Context, []byte, string) error                { return errSingleRun }
func (*singleRun) SetRole(context.Context, string, bool) error                   { return errSingleRun }

func (*singleRun) Stop(context.Context, string) (none model.Unstaged, _ error) {
	return none, errSingleRun
}

func (*singleRun) ExportSetup() (none model.Setup, _ error) { return none, errSingleRun }

func (*singleRun) PlanSetup(context.Context, *estatefile.Plan, model.Setup, string) error {
	return errSingleRun
}

func (*singleRun) Patching(time.Time) (none model.Patching, _ error) { return none, errSingleRun }

func (*singleRun) Report(context.Context, hostreport.Query) (none model.HostReport, _ error) {
	return none, errSingleRun
}

func (*singleRun) Withheld() ([]model.Withheld, error)               { return nil, errSingleRun }
func (*singleRun) AllowRun(context.Context, string) error            { return errSingleRun }
func (*singleRun) Allow(context.Context, model.PackageVersion) error { return errSingleRun }

func (*singleRun) Withhold(context.Context, model.WithholdRequest, string) (none model.WithholdResult, _ error) {
	return none, errSingleRun
}

func (*singleRun) ClientNotes(context.Context, string) (map[string][]string, error) { return nil, nil }

func (*singleRun) ServiceBackups(context.Context, string) (map[string]model.HostBackups, error) {
	return nil, nil
}

func (*singleRun) Updates(string, time.Time) (none model.HostUpdates, _ error) {
	return none, errSingleRun
}
