package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// restarts starts rolling restarts of the members.
type restarts interface {
	// Start checks every member's settings, and returns the job that restarts them.
	Start(ctx context.Context, by string, ignoreQuorum bool) (model.Job, error)
	// Last returns the latest such job, or nil.
	Last() (*model.Job, error)
}

type restartRoutes struct{ restarts restarts }

type restartRequest struct {
	Ignore []string `json:"ignore"`
}

func (a *restartRoutes) start(_ http.Header, r *http.Request) (int, any, error) {
	var q restartRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	for _, name := range q.Ignore {
		if name != model.IgnoreQuorum {
			return 0, nil, model.Problemf(model.Malformed, "ignore: %q cannot be ignored: only %s can", name, model.IgnoreQuorum)
		}
	}
	j, err := a.restarts.Start(r.Context(), rest.User(r), len(q.Ignore) > 0)
	return http.StatusCreated, j, err
}

// last returns the latest rolling restart for the metrics, or nil if Deps.Restarts is not set.
func (a *restartRoutes) last() (*model.Job, error) {
	if a.restarts == nil {
		return nil, nil
	}
	return a.restarts.Last()
}
