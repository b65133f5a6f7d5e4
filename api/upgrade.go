package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/control"
)

// Rollout starts, cancels and completes the staged upgrade.
type Rollout interface {
	Start(ctx context.Context, body []byte, by string) error
	Cancel(ctx context.Context, by string) error
	Complete(ctx context.Context, body []byte, by string) error
}

// Steering controls a running upgrade.
type Steering interface {
	Pause(ctx context.Context, by string) error
	Resume(ctx context.Context, by string) error
	Rollback(ctx context.Context, by string) error
}

// rolloutRoutes starts, controls and completes the staged upgrade.
type rolloutRoutes struct {
	rollout  Rollout
	steering Steering
	swap     func() (control.ExecAnswer, error) // the state of this member's own swap
	page     runPage
}

// run starts the staged upgrade and returns its state.
func (a *rolloutRoutes) run(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.rollout.Start(r.Context(), options, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page(target.Name(r.Context()))
	return http.StatusAccepted, p, err
}

// exec is Digital Rebar's request for one member to upgrade itself.
func (a *rolloutRoutes) exec(http.Header, *http.Request) (int, any, error) {
	answer, err := a.swap()
	if answer == control.AlreadyThere {
		return http.StatusNoContent, nil, err
	}
	return http.StatusAccepted, rest.Empty{}, err
}

// complete makes the upgrade permanent, optionally without members that lag behind.
func (a *rolloutRoutes) complete(_ http.Header, r *http.Request) (int, any, error) {
	decision, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.rollout.Complete(r.Context(), decision, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page(target.Name(r.Context()))
	if model.KindOf(err) == model.NotFound { // the upgrade was already unstaged while a member lagged behind
		return http.StatusOK, rest.Empty{}, nil
	}
	return http.StatusOK, p, err
}

// pause lets the current turn end and starts no new one.
func (a *rolloutRoutes) pause(_ http.Header, r *http.Request) (int, any, error) {
	return a.steer(r, a.steering.Pause)
}

func (a *rolloutRoutes) resume(_ http.Header, r *http.Request) (int, any, error) {
	return a.steer(r, a.steering.Resume)
}

func (a *rolloutRoutes) rollback(_ http.Header, r *http.Request) (int, any, error) {
	value, ignores, err := rest.QueryValue(r, "ignore")
	if err != nil {
		return 0, nil, err
	}
	if !ignores {
		return a.steer(r, a.steering.Rollback)
	}
	ignore, err := model.ParseRollbackIgnore(value)
	if err != nil {
		return 0, nil, err
	}
	steering, able := a.steering.(ignoringRollback)
	if !able {
		return 0, nil, model.Problemf(model.Malformed, "ignore: this server's rollback ignores nothing: leave it out")
	}
	return a.steer(r, func(ctx context.Context, by string) error { return steering.RollbackIgnoring(ctx, by, ignore) })
}

// ignoringRollback is the part of Steering that later releases have added.
type ignoringRollback interface {
	RollbackIgnoring(ctx context.Context, by string, ignore []string) error
}

// steer calls ask and returns the tracking profile.
func (a *rolloutRoutes) steer(r *http.Request, ask func(ctx context.Context, by string) error) (int, any, error) {
	if err := ask(r.Context(), rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page(target.Name(r.Context()))
	return http.StatusAccepted, p, err
}

// cancel cancels a scheduled start.
func (a *rolloutRoutes) cancel(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.rollout.Cancel(r.Context(), rest.User(r))
}
