package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

func (a *API) listWithheld(http.Header, *http.Request) (int, any, error) {
	all, err := a.Hosts.Withheld()
	return http.StatusOK, showWithheld(all), err
}

func (a *API) withhold(_ http.Header, r *http.Request) (int, any, error) {
	var q model.WithholdRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	result, err := a.Hosts.Withhold(r.Context(), q, rest.User(r))
	return http.StatusOK, result, err
}

func (a *API) allowWithheld(_ http.Header, r *http.Request) (int, any, error) {
	name, err := optionalText(r, "package")
	if err != nil {
		return 0, nil, err
	}
	version, err := optionalText(r, "version")
	if err != nil {
		return 0, nil, err
	}
	run, err := optionalText(r, "run")
	switch {
	case err != nil:
		return 0, nil, err
	case run != "" && name+version != "":
		return 0, nil, model.Problemf(model.Malformed, "query parameter run: it excludes package and version: give only one of them")
	case run != "":
		return http.StatusOK, rest.Empty{}, a.Hosts.AllowRun(r.Context(), run)
	case name == "":
		return 0, nil, model.Problemf(model.Malformed, "query parameter package: it is missing: name the package to allow")
	}
	return http.StatusOK, rest.Empty{}, a.Hosts.Allow(r.Context(), model.PackageVersion{Package: name, Version: version})
}
