package api

import (
	"net/http"
	"slices"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

func (a *API) routeServices() {
	const services = rest.Root + "/services"
	r := a.router
	r.Get(services, a.list(viewer, rest.ListKindOf[model.Service]("services", "Name"), a.listServices).ThatIsCostly()) // queries every host
	r.Get(services+"/{name}", a.read(viewer, a.getService).ThatIsCostly())
	r.Post(services+"/{name}/restart", a.write(operator, a.restartService).WithOptions())
}

func (a *API) listServices(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.Upgrader.Services(r.Context())
	return http.StatusOK, all, err
}

func (a *API) getService(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.Upgrader.Services(r.Context())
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
	backups, err := a.Upgrader.ServiceBackups(r.Context(), name)
	if err != nil {
		return 0, nil, err
	}
	notes, err := a.Upgrader.ClientNotes(r.Context(), name)
	for i, m := range s.Members {
		s.Members[i].HostBackups = backups[m.Name]
		if m.Healthy {
			s.Members[i].NotTried = notes[m.Name]
		}
	}
	return http.StatusOK, s, err
}

func (a *API) restartService(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	id, err := a.Control.StartRestart(r.Context(), r.PathValue("name"), options, rest.User(r))
	if err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(id)
	return http.StatusAccepted, p, err
}
