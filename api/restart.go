package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

type restartRequest struct {
	Ignore []string `json:"ignore"`
}

func (a *API) startRestart(_ http.Header, r *http.Request) (int, any, error) {
	var q restartRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	for _, name := range q.Ignore {
		if name != model.IgnoreQuorum {
			return 0, nil, model.Problemf(model.Malformed, "ignore: %q cannot be ignored: only %s can", name, model.IgnoreQuorum)
		}
	}
	j, err := a.Restarts.Start(r.Context(), rest.User(r), len(q.Ignore) > 0)
	return http.StatusCreated, j, err
}
