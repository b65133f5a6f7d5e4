package api

import (
	"context"
	"net/http"
	"slices"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/control"
)

// runUpgrade starts the staged upgrade and returns its state.
func (a *API) runUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.Control.Start(r.Context(), options, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(target.Name(r.Context()))
	return http.StatusAccepted, p, err
}

// execUpgrade is Digital Rebar's request for one member to upgrade itself.
func (a *API) execUpgrade(http.Header, *http.Request) (int, any, error) {
	answer, err := a.Status.Exec()
	if answer == control.AlreadyThere {
		return http.StatusNoContent, nil, err
	}
	return http.StatusAccepted, rest.Empty{}, err
}

// completeUpgrade makes the upgrade permanent, optionally without members that lag behind.
func (a *API) completeUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	decision, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.Control.Complete(r.Context(), decision, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(target.Name(r.Context()))
	if model.KindOf(err) == model.NotFound { // the upgrade was already unstaged while a member lagged behind
		return http.StatusOK, rest.Empty{}, nil
	}
	return http.StatusOK, p, err
}

// pauseRun lets the current turn end and starts no new one.
func (a *API) pauseRun(_ http.Header, r *http.Request) (int, any, error) {
	return a.steer(r, a.Control.Pause)
}

func (a *API) resumeUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	return a.steer(r, a.Control.Resume)
}

func (a *API) rollBackUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	value, ignores, err := rest.QueryValue(r, "ignore")
	var ignore []string
	if err == nil && ignores {
		ignore, err = model.ParseRollbackIgnore(value)
	}
	if err != nil {
		return 0, nil, err
	}
	version, returns, err := rest.QueryValue(r, "to")
	if err != nil {
		return 0, nil, err
	}
	if returns {
		return a.returnService(r, version, ignore)
	}
	if err := rest.NoBody(r); err != nil {
		return 0, nil, err
	}
	return a.steer(r, func(ctx context.Context, by string) error { return a.Control.RollbackIgnoring(ctx, by, ignore) })
}

// returnService is the rollback of a service to a chosen release.
func (a *API) returnService(r *http.Request, version string, ignore []string) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if slices.ContainsFunc(ignore, func(risk string) bool { return risk != model.IgnoreData }) {
		return 0, nil, model.Problemf(model.Malformed, "ignore: a return to a version runs no undo, so only data can be ignored")
	}
	q := control.ReturnRequest{Version: version, Options: options, DataFits: len(ignore) > 0, By: rest.User(r)}
	id, err := a.Control.Return(r.Context(), q)
	if err != nil || id == "" {
		return http.StatusNoContent, nil, err
	}
	p, err := a.pageOf(id)
	return http.StatusAccepted, p, err
}

// steer calls ask and returns the tracking profile.
func (a *API) steer(r *http.Request, ask func(ctx context.Context, by string) error) (int, any, error) {
	if err := ask(r.Context(), rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(target.Name(r.Context()))
	return http.StatusAccepted, p, err
}

// cancelUpgrade cancels a scheduled start.
func (a *API) cancelUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Control.Cancel(r.Context(), rest.User(r))
}
