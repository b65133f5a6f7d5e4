package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/status"
)

// Rollout begins and ends the upgrade that is staged.
type Rollout interface {
	Start(ctx context.Context, body []byte, by string) error
	Cancel(ctx context.Context, by string) error
	Complete(ctx context.Context, body []byte, by string) error
}

// Steering is for an upgrade under way.
type Steering interface {
	Pause(ctx context.Context, by string) error
	Resume(ctx context.Context, by string) error
	Rollback(ctx context.Context, by string) error
}

// rolloutRoutes are for the upgrade that is staged: they start, steer and complete it.
type rolloutRoutes struct {
	rollout  Rollout
	steering Steering
	swap     func() (status.ExecAnswer, error) // how this member stands to its own
	page     func() (rest.Page, error)         // the tracking profile
}

// run begins what is staged and answers its state.
func (a *rolloutRoutes) run(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.rollout.Start(r.Context(), options, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page()
	return http.StatusAccepted, p, err
}

// exec is Digital Rebar's call to one member to upgrade itself.
func (a *rolloutRoutes) exec(http.Header, *http.Request) (int, any, error) {
	answer, err := a.swap()
	if answer == status.AlreadyThere {
		return http.StatusNoContent, nil, err
	}
	return http.StatusAccepted, rest.Empty{}, err
}

// complete moves the cluster version although members have not followed yet.
func (a *rolloutRoutes) complete(_ http.Header, r *http.Request) (int, any, error) {
	decision, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.rollout.Complete(r.Context(), decision, rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page()
	if model.KindOf(err) == model.NotFound { // it was unstaged before, while a member had not followed
		return http.StatusOK, rest.Empty{}, nil
	}
	return http.StatusOK, p, err
}

// pause has nothing new begin; the step under way ends.
func (a *rolloutRoutes) pause(_ http.Header, r *http.Request) (int, any, error) {
	return a.steer(r, a.steering.Pause)
}

// resume goes on with what was paused or held.
func (a *rolloutRoutes) resume(_ http.Header, r *http.Request) (int, any, error) {
	return a.steer(r, a.steering.Resume)
}

// rollback takes the whole rollout back.
func (a *rolloutRoutes) rollback(_ http.Header, r *http.Request) (int, any, error) {
	return a.steer(r, a.steering.Rollback)
}

// steer asks for something of the upgrade and answers with the profile.
func (a *rolloutRoutes) steer(r *http.Request, ask func(ctx context.Context, by string) error) (int, any, error) {
	if err := ask(r.Context(), rest.User(r)); err != nil {
		return 0, nil, err
	}
	p, err := a.page()
	return http.StatusAccepted, p, err
}

// cancel takes back a start that was scheduled.
func (a *rolloutRoutes) cancel(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.rollout.Cancel(r.Context(), rest.User(r))
}
