package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Checker runs the preflight checks.
type Checker interface {
	// Report returns all findings for a start with these run options.
	Report(ctx context.Context, options []byte) (model.CheckReport, error)
}

// Verifier checks that the cluster runs the expected version and works.
type Verifier interface {
	Verify(ctx context.Context) (model.VerifyReport, error)
}

// inspectionRoutes report on the cluster before and after an upgrade.
type inspectionRoutes struct {
	checker  Checker
	verifier Verifier
	status   Status
}

// check runs the preflight checks and trial runs for the options in the body. It changes nothing.
func (a *inspectionRoutes) check(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	report, err := a.checker.Report(r.Context(), options)
	return http.StatusOK, report, err
}

// plan returns the sequence of upgrades that leads to the requested or staged version. It may use the
// versions that the caller lists as intermediate steps.
func (a *inspectionRoutes) plan(_ http.Header, r *http.Request) (int, any, error) {
	to, came, err := rest.QueryValue(r, "to")
	if err != nil {
		return 0, nil, err
	}
	if came && to == "" {
		return 0, nil, model.Problemf(model.Malformed, "to: it is empty: name a version, or omit it to use the staged version")
	}
	plan, err := a.status.Plan(to, rest.QueryList(r, "known"))
	return http.StatusOK, plan, err
}

// verify checks every member's binary, and writes and reads through each.
func (a *inspectionRoutes) verify(_ http.Header, r *http.Request) (int, any, error) {
	report, err := a.verifier.Verify(r.Context())
	return http.StatusOK, report, err
}

// features lists this version's features, with the reason for each one that is disabled.
func (a *inspectionRoutes) features(http.Header, *http.Request) (int, any, error) {
	all, err := a.status.Features()
	return http.StatusOK, all, err
}
