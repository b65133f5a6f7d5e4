package api

import (
	"context"
	"net/http"
	"slices"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Services lists the cluster's adopted services.
type Services interface {
	// List returns the services sorted by name, with the state of each host.
	List(ctx context.Context) ([]model.Service, error)
}

// serviceDetails answers by member what only the page of one service shows.
type serviceDetails interface {
	// ClientNotes names the steps of a client that cannot be tried.
	ClientNotes(ctx context.Context, service string) (map[string][]string, error)
	ServiceBackups(ctx context.Context, service string) (map[string]model.HostBackups, error)
}

type serviceRoutes struct {
	details  serviceDetails
	services Services
	control  runControl
	page     runPage
}

func (a *API) routeServices() {
	const services = rest.Root + "/services"
	r, s := a.router, &a.services
	r.Get(services, a.list(viewer, rest.ListKindOf[model.Service]("services", "Name"), s.list).ThatIsCostly()) // queries every host
	r.Get(services+"/{name}", a.read(viewer, s.get).ThatIsCostly())
	r.Post(services+"/{name}/restart", a.write(operator, s.restart).WithOptions())
}

func (a *serviceRoutes) list(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.services.List(r.Context())
	return http.StatusOK, all, err
}

func (a *serviceRoutes) get(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.services.List(r.Context())
	if err != nil {
		return 0, nil, err
	}
	name := r.PathValue("name")
	i := slices.IndexFunc(all, func(s model.Service) bool { return s.Name == name })
	if i < 0 {
		return 0, nil, model.Problemf(model.NotFound, "no host has adopted a service %q, or registered one: run `theseus service register` "+
			"on its hosts, or see `theseus service list`; a new one shows after its first probe", name).About("services", name)
	}
	s := all[i]
	backups, err := a.details.ServiceBackups(r.Context(), name)
	if err != nil {
		return 0, nil, err
	}
	notes, err := a.details.ClientNotes(r.Context(), name)
	for i, m := range s.Members {
		s.Members[i].HostBackups = backups[m.Name]
		if m.Healthy {
			s.Members[i].NotTried = notes[m.Name]
		}
	}
	return http.StatusOK, s, err
}

func (a *serviceRoutes) restart(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	id, err := a.control.StartRestart(r.Context(), r.PathValue("name"), options, rest.User(r))
	if err != nil {
		return 0, nil, err
	}
	p, err := a.page(id)
	return http.StatusAccepted, p, err
}
