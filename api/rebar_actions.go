package api

import (
	"net/http"
	"slices"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// rebarAction describes an action in Digital Rebar's format.
type rebarAction struct {
	Provider       string
	Model          string
	Command        string
	RequiredParams []string
	OptionalParams []string
}

func actionOf(name string) rebarAction {
	return rebarAction{Provider: "theseus", Model: "system", Command: name, RequiredParams: []string{}, OptionalParams: []string{}}
}

// listActions lists the jobs that an operator can start.
func (a *API) listActions(http.Header, *http.Request) (int, any, error) {
	all := []rebarAction{}
	for _, name := range a.Jobs.Known() {
		all = append(all, actionOf(name))
	}
	return http.StatusOK, all, nil
}

// getAction returns one action.
func (a *API) getAction(_ http.Header, r *http.Request) (int, any, error) {
	name := r.PathValue("name")
	if !slices.Contains(a.Jobs.Known(), name) {
		return 0, nil, model.Problemf(model.NotFound, "Not Found").About("actions", name)
	}
	return http.StatusOK, actionOf(name), nil
}

// runAction starts an action and returns its job.
func (a *API) runAction(h http.Header, r *http.Request) (int, any, error) {
	params := map[string]any{}
	if err := rest.ReadStrict(r, &params); err != nil {
		return 0, nil, err
	}
	if _, _, err := a.getAction(h, r); err != nil {
		return 0, nil, err
	}
	name, by := r.PathValue("name"), rest.User(r)
	for param := range params {
		return 0, nil, model.Problemf(model.Malformed, "%s: the action %s takes no parameters: nothing was started", param, name)
	}
	return triggered(a.Jobs.Trigger(r.Context(), name, by, "asked for by "+by))
}
