package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// withholder keeps the list of withheld versions.
type withholder interface {
	Withheld() ([]model.Withheld, error)
	Withhold(ctx context.Context, q model.WithholdRequest, by string) (model.WithholdResult, error)
	Allow(ctx context.Context, one model.PackageVersion) error
	AllowRun(ctx context.Context, id string) error
}

func (a *hostRoutes) withheld(http.Header, *http.Request) (int, any, error) {
	all, err := a.withholder.Withheld()
	return http.StatusOK, showWithheld(all), err
}

func (a *hostRoutes) withhold(_ http.Header, r *http.Request) (int, any, error) {
	var q model.WithholdRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	result, err := a.withholder.Withhold(r.Context(), q, rest.User(r))
	return http.StatusOK, result, err
}

func (a *hostRoutes) allow(_ http.Header, r *http.Request) (int, any, error) {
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
		return http.StatusOK, rest.Empty{}, a.withholder.AllowRun(r.Context(), run)
	case name == "":
		return 0, nil, model.Problemf(model.Malformed, "query parameter package: it is missing: name the package to allow")
	}
	return http.StatusOK, rest.Empty{}, a.withholder.Allow(r.Context(), model.PackageVersion{Package: name, Version: version})
}
