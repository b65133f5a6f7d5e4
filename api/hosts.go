package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/listing"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// hosts lists, patches and reboots the members' hosts. Hosts are named by their members' names or IDs.
type hosts interface {
	List(ctx context.Context) ([]model.Host, error)
	Plan(ctx context.Context, order model.HostRun, options []byte) (model.HostPlan, error)
	Start(ctx context.Context, order model.HostRun, options []byte, by string) error
	GiveUp(ctx context.Context, name, by string) error

	Maintenance(name string) (model.Maintenance, error)
	Enter(ctx context.Context, name string, q model.MaintenanceRequest, by string) error
	Exit(ctx context.Context, name string) error
	Withdraw(ctx context.Context, name, id string) error

	Schedule() (model.PatchScheduleStatus, error)
	SetSchedule(ctx context.Context, schedule model.PatchSchedule, by string) error
	RemoveSchedule(ctx context.Context, by string) error
}

type hostRoutes struct {
	hosts hosts
	page  func() (rest.Page, error) // the tracking profile
}

func (a *API) routeHosts() {
	const hosts = rest.Root + "/hosts"
	r, h := a.router, &a.hosts
	r.Get(hosts, a.list(viewer, listing.Of[model.Host]("hosts", "Name"), h.list).ThatIsCostly()) // costly because it queries every host
	r.Post(hosts+"/patch", a.write(operator, a.gate.reread(a.gate.named(h.patch))).
		Asks("security", "no-reboot", "restart-others", "offline", "dry-run").WithOptions())
	r.Post(hosts+"/reboot", a.write(operator, a.gate.reread(h.reboot)).Asks("host", "if-needed", "dry-run").WithOptions())
	r.Get(hosts+"/schedule", a.read(viewer, h.schedule))
	r.Put(hosts+"/schedule", a.write(operator, h.setSchedule).WithBody())
	r.Delete(hosts+"/schedule", a.write(operator, h.removeSchedule))
	r.Get(hosts+"/{name}/maintenance", a.read(viewer, h.maintenance))
	r.Put(hosts+"/{name}/maintenance", a.write(operator, a.gate.reread(h.enter)).WithBody())
	r.Delete(hosts+"/{name}/maintenance", a.write(operator, a.gate.reread(h.exit)).Asks("withdraw"))
	r.Post(hosts+"/{name}/give-up", a.write(operator, h.giveUp))
}

func (a *hostRoutes) list(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.hosts.List(r.Context())
	return http.StatusOK, all, err
}

func (a *hostRoutes) patch(_ http.Header, r *http.Request) (int, any, error) {
	security, err := rest.QuerySwitch(r, "security")
	noReboot, rebootErr := rest.QuerySwitch(r, "no-reboot")
	offline, offlineErr := rest.QuerySwitch(r, "offline")
	others, othersErr := rest.QuerySwitch(r, "restart-others")
	if err = cmp.Or(err, rebootErr, offlineErr, othersErr); err != nil {
		return 0, nil, err
	}
	order := model.HostRun{Patch: true, Security: security, Offline: offline, RestartOthers: others, Reboot: model.RebootIfNeeded}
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
	if err := a.hosts.Start(r.Context(), order, options, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page()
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

func (a *hostRoutes) schedule(http.Header, *http.Request) (int, any, error) {
	status, err := a.hosts.Schedule()
	return http.StatusOK, status, err
}

func (a *hostRoutes) setSchedule(h http.Header, r *http.Request) (int, any, error) {
	var schedule model.PatchSchedule
	if err := rest.ReadStrict(r, &schedule); err != nil {
		return 0, nil, err
	}
	if err := a.hosts.SetSchedule(r.Context(), schedule, rest.User(r)); err != nil {
		return 0, nil, err
	}
	return a.schedule(h, r)
}

func (a *hostRoutes) removeSchedule(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.hosts.RemoveSchedule(r.Context(), rest.User(r))
}
