package api

import (
	"cmp"
	"net/http"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

func (a *API) routeHosts() {
	const hosts = rest.Root + "/hosts"
	r := a.router
	r.Get(hosts, a.list(viewer, rest.ListKindOf[model.Host]("hosts", "Name"), a.listHosts).Asks("on", "quick").ThatIsCostly()) // queries every host
	r.Get(hosts+"/groups", a.read(viewer, a.listGroups).ThatIsCostly())
	r.Get(hosts+"/status", a.read(viewer, a.hostStatus))
	r.Get(hosts+"/updates", a.read(viewer, a.pendingUpdates).Asks("package").ThatIsCostly())
	r.Get(hosts+"/report", a.read(viewer, a.hostReport).Asks("since", "until", "on", "cve", "format").ThatIsCostly())
	r.Get(hosts+"/retention", a.read(viewer, a.getRetention))
	r.Put(hosts+"/retention", a.write(admin, a.reread(a.setRetention)).WithBody())
	r.Get(hosts+"/withheld", a.read(viewer, a.listWithheld))
	r.Post(hosts+"/withheld", a.write(operator, a.reread(a.withhold)).WithBody())
	r.Delete(hosts+"/withheld", a.write(operator, a.reread(a.guarded(a.allowWithheld))).Asks("package", "version", "run"))
	r.Post(hosts+"/labels", a.write(operator, a.reread(a.guarded(a.labelHosts))).WithBody())
	r.Post(access.OwnLabels, a.write(operator, a.reread(a.guarded(a.labelOwnHost))).WithBody())
	r.Post(hosts+"/patch", a.write(operator, a.named(a.patchHosts)).
		Asks("security", "only", "no-reboot", "restart-others", "offline", "dry-run").WithOptions())
	r.Post(hosts+"/undo", a.write(operator, a.reread(a.undoPatch)).Asks("run", "no-reboot", "restart-others", "dry-run").WithOptions())
	r.Post(hosts+"/reboot", a.write(operator, a.reread(a.rebootHosts)).Asks("host", "if-needed", "dry-run").WithOptions())
	r.Get(hosts+"/schedule", a.read(viewer, a.getSchedule).Asks("name"))
	r.Get(hosts+"/schedules", a.read(viewer, a.listSchedules))
	r.Put(hosts+"/schedule", a.write(operator, a.reread(a.guarded(a.setSchedule))).WithBody())
	r.Delete(hosts+"/schedule", a.write(operator, a.reread(a.guarded(a.removeSchedule))).Asks("name"))
	r.Get(hosts+"/{name}/maintenance", a.read(viewer, a.getMaintenance))
	r.Put(hosts+"/{name}/maintenance", a.write(operator, a.reread(a.enterMaintenance)).WithBody())
	r.Delete(hosts+"/{name}/maintenance", a.write(operator, a.reread(a.exitMaintenance)).Asks("withdraw"))
	r.Post(hosts+"/{name}/give-up", a.write(operator, a.giveUpHost))
}

func (a *API) listHosts(_ http.Header, r *http.Request) (int, any, error) {
	selector, err := optionalText(r, "on")
	if err != nil {
		return 0, nil, err
	}
	quick, err := rest.QuerySwitch(r, "quick")
	if err != nil {
		return 0, nil, err
	}
	all, err := a.Hosts.ListOn(r.Context(), selector, quick)
	return http.StatusOK, all, err
}

func (a *API) hostStatus(_ http.Header, r *http.Request) (int, any, error) {
	a.Hosts.CollectReports(r.Context())
	p, err := a.Hosts.Patching(time.Now())
	return http.StatusOK, p, err
}

// optionalText returns a query parameter, or "" if it is absent. An empty value, as from an unset variable, is an error.
func optionalText(r *http.Request, name string) (string, error) {
	text, came, err := rest.QueryValue(r, name)
	if err == nil && came && text == "" {
		return "", model.Problemf(model.Malformed, "query parameter %s: it is empty: give it a value or leave it out", name)
	}
	return text, err
}

func (a *API) labelHosts(_ http.Header, r *http.Request) (int, any, error) {
	var change model.LabelChange
	if err := rest.ReadStrict(r, &change); err != nil {
		return 0, nil, err
	}
	return http.StatusOK, rest.Empty{}, a.Hosts.Label(r.Context(), change.Hosts, change.Set, change.Remove)
}

func (a *API) labelOwnHost(_ http.Header, r *http.Request) (int, any, error) {
	var set model.Labels
	if err := rest.ReadStrict(r, &set); err != nil {
		return 0, nil, err
	}
	return http.StatusOK, rest.Empty{}, a.Hosts.Label(r.Context(), []string{a.Self.ID}, set, nil)
}

func (a *API) patchHosts(_ http.Header, r *http.Request) (int, any, error) {
	security, err := rest.QuerySwitch(r, "security")
	offline, offlineErr := rest.QuerySwitch(r, "offline")
	if err = cmp.Or(err, offlineErr); err != nil {
		return 0, nil, err
	}
	return a.startInstall(r, model.HostRun{Patch: true, Security: security, Offline: offline, Packages: rest.QueryValues(r, "only")})
}

func (a *API) undoPatch(_ http.Header, r *http.Request) (int, any, error) {
	run, err := optionalText(r, "run")
	if err != nil {
		return 0, nil, err
	}
	return a.startInstall(r, model.HostRun{Patch: true, Undo: true, UndoOf: run})
}

// startInstall adds the switches that a patch shares with an undo.
func (a *API) startInstall(r *http.Request, order model.HostRun) (int, any, error) {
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
	return a.startHostRun(r, order)
}

func (a *API) rebootHosts(_ http.Header, r *http.Request) (int, any, error) {
	ifNeeded, err := rest.QuerySwitch(r, "if-needed")
	if err != nil {
		return 0, nil, err
	}
	order := model.HostRun{Reboot: model.RebootAlways, Only: rest.QueryValues(r, "host")} // QueryValues keeps an empty name, which must not select all hosts
	if ifNeeded {
		order.Reboot = model.RebootIfNeeded
	}
	return a.startHostRun(r, order)
}

func (a *API) startHostRun(r *http.Request, order model.HostRun) (int, any, error) {
	dryRun, err := rest.QuerySwitch(r, "dry-run")
	if err != nil {
		return 0, nil, err
	}
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if dryRun {
		plan, err := a.Hosts.Plan(r.Context(), order, options)
		return http.StatusOK, plan, err
	}
	id, err := a.Hosts.StartRun(r.Context(), order, options, rest.User(r))
	if err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(id)
	return http.StatusAccepted, p, err
}

func (a *API) giveUpHost(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Hosts.GiveUp(r.Context(), r.PathValue("name"), rest.User(r))
}

func (a *API) getMaintenance(_ http.Header, r *http.Request) (int, any, error) {
	m, err := a.Hosts.Maintenance(r.PathValue("name"))
	return http.StatusOK, m, err
}

func (a *API) enterMaintenance(h http.Header, r *http.Request) (int, any, error) {
	var q model.MaintenanceRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	if err := a.Hosts.Enter(r.Context(), r.PathValue("name"), q, rest.User(r)); err != nil {
		return 0, nil, err
	}
	return a.getMaintenance(h, r)
}

func (a *API) exitMaintenance(_ http.Header, r *http.Request) (int, any, error) {
	if ids := rest.QueryValues(r, "withdraw"); len(ids) > 0 { // an empty ID must not withdraw whichever maintenance is current
		return http.StatusOK, rest.Empty{}, a.Hosts.Withdraw(r.Context(), r.PathValue("name"), ids[0])
	}
	return http.StatusOK, rest.Empty{}, a.Hosts.Exit(r.Context(), r.PathValue("name"))
}

func (a *API) listSchedules(http.Header, *http.Request) (int, any, error) {
	all, err := a.Hosts.Schedules()
	return http.StatusOK, showSchedules(all), err
}

func (a *API) getSchedule(_ http.Header, r *http.Request) (int, any, error) {
	name, err := optionalText(r, "name")
	if err != nil {
		return 0, nil, err
	}
	status, err := a.Hosts.NamedSchedule(name)
	return http.StatusOK, status, err
}

func (a *API) setSchedule(_ http.Header, r *http.Request) (int, any, error) {
	var schedule model.PatchSchedule
	if err := rest.ReadStrict(r, &schedule); err != nil {
		return 0, nil, err
	}
	if err := a.Hosts.SetSchedule(r.Context(), schedule, rest.User(r)); err != nil {
		return 0, nil, err
	}
	status, err := a.Hosts.NamedSchedule(schedule.Name)
	if err != nil {
		return 0, nil, err
	}
	status.ReliesOn, err = a.Hosts.ScheduleReliance(r.Context(), schedule)
	return http.StatusOK, status, err
}

func (a *API) removeSchedule(_ http.Header, r *http.Request) (int, any, error) {
	name, err := optionalText(r, "name")
	if err != nil {
		return 0, nil, err
	}
	if name != "" {
		return http.StatusOK, rest.Empty{}, a.Hosts.RemoveNamedSchedule(r.Context(), name, rest.User(r))
	}
	return http.StatusOK, rest.Empty{}, a.Hosts.RemoveSchedule(r.Context(), rest.User(r))
}
