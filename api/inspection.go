package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// checkUpgrade runs the preflight checks and trial runs for the options in the body. It changes nothing.
func (a *API) checkUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	report, err := a.Checker.Report(r.Context(), options)
	return http.StatusOK, report, err
}

// planUpgrade returns the sequence of upgrades that leads to the requested or staged version. It may use the
// versions that the caller lists as intermediate steps.
func (a *API) planUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	to, came, err := rest.QueryValue(r, "to")
	if err != nil {
		return 0, nil, err
	}
	if came && to == "" {
		return 0, nil, model.Problemf(model.Malformed, "to: it is empty: name a version, or omit it to use the staged version")
	}
	plan, err := a.Status.Plan(r.Context(), to, rest.QueryList(r, "known"))
	return http.StatusOK, plan, err
}

// verifyUpgrade checks every member's binary, and writes and reads through each.
func (a *API) verifyUpgrade(_ http.Header, r *http.Request) (int, any, error) {
	report, err := a.Verifier.Verify(r.Context())
	return http.StatusOK, report, err
}

// listFeatures lists this version's features, with the reason for each one that is disabled.
func (a *API) listFeatures(http.Header, *http.Request) (int, any, error) {
	all, err := a.Status.Features()
	return http.StatusOK, all, err
}
