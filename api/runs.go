package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report"
)

// runs reads each of several runs.
type runs interface {
	Runs(withHistory bool) ([]model.Run, error)
	// ProfileOf returns the tracking profile of the run with an ID or a digest.
	ProfileOf(name string) (model.Profile, error)
}

// runControl starts restarts of services, and steers the run that a context names.
type runControl interface {
	StartRestart(ctx context.Context, service string, body []byte, by string) (id string, err error)
	Continue(ctx context.Context, body []byte, by string) error
	Stop(ctx context.Context, by string) (model.Unstaged, error)
}

type runRoutes struct {
	runs    runs
	control runControl
	page    runPage
}

func kindOfRuns() rest.ListKind { return rest.ListKindOf[model.Run]("runs", "ID") }

func (a *API) routeRuns() {
	const runs = rest.Root + "/runs"
	r, s := a.router, &a.runs
	steer := func(h rest.Handler) rest.Endpoint { return a.write(operator, a.gate.reread(s.onRecord(h))) }
	r.Get(runs, a.list(viewer, kindOfRuns(), s.list))
	r.Get(runs+"/{id}", a.read(viewer, a.waiting(s.get)))
	r.Get(runs+"/{id}/status", a.read(viewer, a.waiting(s.status)))
	r.Post(runs+"/{id}/pause", steer(a.rollout.pause))
	r.Post(runs+"/{id}/resume", steer(s.resume).WithOptions())
	r.Post(runs+"/{id}/stop", steer(s.stop))
}

func (a *runRoutes) list(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.runs.Runs(r.URL.Query().Get("Open") != "true") // the dashboard polls with that filter
	return http.StatusOK, all, err
}

func (a *runRoutes) find(id string) (model.Run, error) {
	all, err := a.runs.Runs(true)
	if err != nil {
		return model.Run{}, err
	}
	for _, run := range all {
		if target.Is(id, run.ID) {
			return run, nil
		}
	}
	return model.Run{}, report.RefuseUnknownRun(id)
}

func (a *runRoutes) get(_ http.Header, r *http.Request) (int, any, error) {
	run, err := a.find(r.PathValue("id"))
	return http.StatusOK, run, err
}

func (a *runRoutes) status(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.page(r.PathValue("id"))
	return http.StatusOK, p, err
}

// onRecord directs a request at the run in its path, unless that has moved to the history.
func (a *runRoutes) onRecord(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		id := r.PathValue("id")
		p, err := a.runs.ProfileOf(id)
		if err != nil {
			return 0, nil, err
		}
		if p.Params["past"] == true {
			return 0, nil, model.Problemf(model.Conflict, "the run %s has ended (%s): nothing was changed; start a new one",
				id, p.Params["outcome"]).About("runs", id)
		}
		return next(h, r.WithContext(target.With(r.Context(), id)))
	}
}

func (a *runRoutes) resume(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.control.Continue(r.Context(), options, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page(r.PathValue("id"))
	return http.StatusAccepted, p, err
}

func (a *runRoutes) stop(_ http.Header, r *http.Request) (int, any, error) {
	came, err := a.control.Stop(r.Context(), rest.User(r))
	if came.Pending {
		return http.StatusAccepted, rest.Empty{}, err
	}
	return http.StatusOK, rest.Empty{}, err
}
