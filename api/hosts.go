package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
)

// hosts lists, patches and reboots the members' hosts. Hosts are named by their members' names or IDs.
type hosts interface {
	Plan(ctx context.Context, order model.HostRun, options []byte) (model.HostPlan, error)
	GiveUp(ctx context.Context, name, by string) error

	Maintenance(name string) (model.Maintenance, error)
	Enter(ctx context.Context, name string, q model.MaintenanceRequest, by string) error
	Exit(ctx context.Context, name string) error
	Withdraw(ctx context.Context, name, id string) error

	SetSchedule(ctx context.Context, schedule model.PatchSchedule, by string) error
	RemoveSchedule(ctx context.Context, by string) error
}

// estate has the operations on hosts that work with labels, and with several runs and schedules.
type estate interface {
	// ListOn returns the hosts that a selector matches. If quick is set, it waits for no host.
	ListOn(ctx context.Context, selector string, quick bool) ([]model.Host, error)
	Label(ctx context.Context, names []string, set model.Labels, remove []string) error
	StartRun(ctx context.Context, order model.HostRun, options []byte, by string) (id string, err error)

	Schedules() ([]model.PatchScheduleStatus, error)
	NamedSchedule(name string) (model.PatchScheduleStatus, error)
	RemoveNamedSchedule(ctx context.Context, name, by string) error

	Report(ctx context.Context, q hostreport.Query) (model.HostReport, error)
	Retention() (model.RetentionStatus, error)
	SetRetention(ctx context.Context, r model.Retention) error
}

type hostRoutes struct {
	hosts      hosts
	estate     estate
	withholder withholder
	patching   patchStatus
	updates    updateLister
	guards     guards
	self       string // this member's ID
	page       runPage
}

func (a *API) routeHosts() {
	const hosts = rest.Root + "/hosts"
	r, h := a.router, &a.hosts
	r.Get(hosts, a.list(viewer, rest.ListKindOf[model.Host]("hosts", "Name"), h.list).Asks("on", "quick").ThatIsCostly()) // queries every host
	r.Get(hosts+"/groups", a.read(viewer, a.consensus.groups).ThatIsCostly())
	r.Get(hosts+"/status", a.read(viewer, h.status))
	r.Get(hosts+"/updates", a.read(viewer, h.pendingUpdates).Asks("package").ThatIsCostly())
	r.Get(hosts+"/report", a.read(viewer, h.report).Asks("since", "until", "on", "cve", "format").ThatIsCostly())
	r.Get(hosts+"/retention", a.read(viewer, h.retention))
	r.Put(hosts+"/retention", a.write(admin, a.gate.reread(h.setRetention)).WithBody())
	r.Get(hosts+"/withheld", a.read(viewer, h.withheld))
	r.Post(hosts+"/withheld", a.write(operator, a.gate.reread(h.withhold)).WithBody())
	r.Delete(hosts+"/withheld", a.write(operator, a.gate.reread(a.guarded(h.allow))).Asks("package", "version", "run"))
	r.Post(hosts+"/labels", a.write(operator, a.gate.reread(a.guarded(h.label))).WithBody())
	r.Post(access.OwnLabels, a.write(operator, a.gate.reread(a.guarded(h.labelOwn))).WithBody())
	r.Post(hosts+"/patch", a.write(operator, a.gate.named(h.patch)).
		Asks("security", "only", "no-reboot", "restart-others", "offline", "dry-run").WithOptions())
	r.Post(hosts+"/undo", a.write(operator, a.gate.reread(h.undo)).Asks("run", "no-reboot", "restart-others", "dry-run").WithOptions())
	r.Post(hosts+"/reboot", a.write(operator, a.gate.reread(h.reboot)).Asks("host", "if-needed", "dry-run").WithOptions())
	r.Get(hosts+"/schedule", a.read(viewer, h.schedule).Asks("name"))
	r.Get(hosts+"/schedules", a.read(viewer, h.schedules))
	r.Put(hosts+"/schedule", a.write(operator, a.gate.reread(a.guarded(h.setSchedule))).WithBody())
	r.Delete(hosts+"/schedule", a.write(operator, a.gate.reread(a.guarded(h.removeSchedule))).Asks("name"))
	r.Get(hosts+"/{name}/maintenance", a.read(viewer, h.maintenance))
	r.Put(hosts+"/{name}/maintenance", a.write(operator, a.gate.reread(h.enter)).WithBody())
	r.Delete(hosts+"/{name}/maintenance", a.write(operator, a.gate.reread(h.exit)).Asks("withdraw"))
	r.Post(hosts+"/{name}/give-up", a.write(operator, h.giveUp))
}

func (a *hostRoutes) list(_ http.Header, r *http.Request) (int, any, error) {
	selector, err := optionalText(r, "on")
	if err != nil {
		return 0, nil, err
	}
	quick, err := rest.QuerySwitch(r, "quick")
	if err != nil {
		return 0, nil, err
	}
	all, err := a.estate.ListOn(r.Context(), selector, quick)
	return http.StatusOK, all, err
}

// optionalText returns a query parameter, or "" if it is absent. An empty value, as from an unset variable, is an error.
func optionalText(r *http.Request, name string) (string, error) {
	text, came, err := rest.QueryValue(r, name)
	if err == nil && came && text == "" {
		return "", model.Problemf(model.Malformed, "query parameter %s: it is empty: give it a value or leave it out", name)
	}
	return text, err
}

func (a *hostRoutes) label(_ http.Header, r *http.Request) (int, any, error) {
	var change model.LabelChange
	if err := rest.ReadStrict(r, &change); err != nil {
		return 0, nil, err
	}
	return http.StatusOK, rest.Empty{}, a.estate.Label(r.Context(), change.Hosts, change.Set, change.Remove)
}

func (a *hostRoutes) labelOwn(_ http.Header, r *http.Request) (int, any, error) {
	var set model.Labels
	if err := rest.ReadStrict(r, &set); err != nil {
		return 0, nil, err
	}
	return http.StatusOK, rest.Empty{}, a.estate.Label(r.Context(), []string{a.self}, set, nil)
}

func (a *hostRoutes) patch(_ http.Header, r *http.Request) (int, any, error) {
	security, err := rest.QuerySwitch(r, "security")
	offline, offlineErr := rest.QuerySwitch(r, "offline")
	if err = cmp.Or(err, offlineErr); err != nil {
		return 0, nil, err
	}
	return a.install(r, model.HostRun{Patch: true, Security: security, Offline: offline, Packages: rest.QueryValues(r, "only")})
}

func (a *hostRoutes) undo(_ http.Header, r *http.Request) (int, any, error) {
	run, err := optionalText(r, "run")
	if err != nil {
		return 0, nil, err
	}
	return a.install(r, model.HostRun{Patch: true, Undo: true, UndoOf: run})
}

// install adds the switches that a patch shares with an undo.
func (a *hostRoutes) install(r *http.Request, order model.HostRun) (int, any, error) {
	noReboot, err := rest.QuerySwitch(r, "no-reboot")
	others, othersErr := rest.QuerySwitch(r, "restart-others")
	if err = cmp.Or(err, othersErr); err != nil {
		return 0, nil, err
	}
	order.RestartOthers = others
	order.Reboot = model.RebootIfNeeded
	if noReboot {
		order.Reboot = model.RebootNever
	}
	return a.start(r, order)
}

func (a *hostRoutes) reboot(_ http.Header, r *http.Request) (int, any, error) {
	ifNeeded, err := rest.QuerySwitch(r, "if-needed")
	if err != nil {
		return 0, nil, err
	}
	order := model.HostRun{Reboot: model.RebootAlways, Only: rest.QueryValues(r, "host")} // QueryValues keeps an empty name, which must not select all hosts
	if ifNeeded {
		order.Reboot = model.RebootIfNeeded
	}
	return a.start(r, order)
}

func (a *hostRoutes) start(r *http.Request, order model.HostRun) (int, any, error) {
	dryRun, err := rest.QuerySwitch(r, "dry-run")
	if err != nil {
		return 0, nil, err
	}
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if dryRun {
		plan, err := a.hosts.Plan(r.Context(), order, options)
		return http.StatusOK, plan, err
	}
	id, err := a.estate.StartRun(r.Context(), order, options, rest.User(r))
	if err != nil {
		return 0, nil, err
	}
	p, err := a.page(id)
	return http.StatusAccepted, p, err
}

func (a *hostRoutes) giveUp(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.hosts.GiveUp(r.Context(), r.PathValue("name"), rest.User(r))
}

func (a *hostRoutes) maintenance(_ http.Header, r *http.Request) (int, any, error) {
	m, err := a.hosts.Maintenance(r.PathValue("name"))
	return http.StatusOK, m, err
}

func (a *hostRoutes) enter(h http.Header, r *http.Request) (int, any, error) {
	var q model.MaintenanceRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	if err := a.hosts.Enter(r.Context(), r.PathValue("name"), q, rest.User(r)); err != nil {
		return 0, nil, err
	}
	return a.maintenance(h, r)
}

func (a *hostRoutes) exit(_ http.Header, r *http.Request) (int, any, error) {
	if ids := rest.QueryValues(r, "withdraw"); len(ids) > 0 { // an empty ID must not withdraw whichever maintenance is current
		return http.StatusOK, rest.Empty{}, a.hosts.Withdraw(r.Context(), r.PathValue("name"), ids[0])
	}
	return http.StatusOK, rest.Empty{}, a.hosts.Exit(r.Context(), r.PathValue("name"))
}

func (a *hostRoutes) schedules(http.Header, *http.Request) (int, any, error) {
	all, err := a.estate.Schedules()
	return http.StatusOK, showSchedules(all), err
}

func (a *hostRoutes) schedule(_ http.Header, r *http.Request) (int, any, error) {
	name, err := optionalText(r, "name")
	if err != nil {
		return 0, nil, err
	}
	status, err := a.estate.NamedSchedule(name)
	return http.StatusOK, status, err
}

func (a *hostRoutes) setSchedule(_ http.Header, r *http.Request) (int, any, error) {
	var schedule model.PatchSchedule
	if err := rest.ReadStrict(r, &schedule); err != nil {
		return 0, nil, err
	}
	if err := a.hosts.SetSchedule(r.Context(), schedule, rest.User(r)); err != nil {
		return 0, nil, err
	}
	status, err := a.estate.NamedSchedule(schedule.Name)
	if err != nil {
		return 0, nil, err
	}
	status.ReliesOn, err = a.guards.ScheduleReliance(r.Context(), schedule)
	return http.StatusOK, status, err
}

func (a *hostRoutes) removeSchedule(_ http.Header, r *http.Request) (int, any, error) {
	name, err := optionalText(r, "name")
	if err != nil {
		return 0, nil, err
	}
	if name != "" {
		return http.StatusOK, rest.Empty{}, a.estate.RemoveNamedSchedule(r.Context(), name, rest.User(r))
	}
	return http.StatusOK, rest.Empty{}, a.hosts.RemoveSchedule(r.Context(), rest.User(r))
}
