package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report"
)

func kindOfRuns() rest.ListKind { return rest.ListKindOf[model.Run]("runs", "ID") }

func (a *API) routeRuns() {
	const runs = rest.Root + "/runs"
	r := a.router
	steer := func(h rest.Handler) rest.Endpoint { return a.write(operator, a.reread(a.onRecord(h))) }
	r.Get(runs, a.list(viewer, kindOfRuns(), a.listRuns))
	r.Get(runs+"/{id}", a.read(viewer, a.waiting(a.getRun)))
	r.Get(runs+"/{id}/status", a.read(viewer, a.waiting(a.runStatus)))
	r.Post(runs+"/{id}/pause", steer(a.pauseRun))
	r.Post(runs+"/{id}/resume", steer(a.resumeRun).WithOptions())
	r.Post(runs+"/{id}/stop", steer(a.stopRun))
}

func (a *API) listRuns(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.Status.Runs(r.URL.Query().Get("Open") != "true") // the dashboard polls with that filter
	return http.StatusOK, all, err
}

func (a *API) findRun(id string) (model.Run, error) {
	all, err := a.Status.Runs(true)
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

func (a *API) getRun(_ http.Header, r *http.Request) (int, any, error) {
	run, err := a.findRun(r.PathValue("id"))
	return http.StatusOK, run, err
}

func (a *API) runStatus(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.pageOf(r.PathValue("id"))
	return http.StatusOK, p, err
}

// onRecord directs a request at the run in its path, unless that has moved to the history.
func (a *API) onRecord(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		id := r.PathValue("id")
		p, err := a.Status.ProfileOf(id)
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

func (a *API) resumeRun(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.Control.Continue(r.Context(), options, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(r.PathValue("id"))
	return http.StatusAccepted, p, err
}

func (a *API) stopRun(_ http.Header, r *http.Request) (int, any, error) {
	came, err := a.Control.Stop(r.Context(), rest.User(r))
	if came.Pending {
		return http.StatusAccepted, rest.Empty{}, err
	}
	return http.StatusOK, rest.Empty{}, err
}
