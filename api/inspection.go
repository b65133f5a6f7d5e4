package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Checker finds out whether the cluster is ready for an upgrade.
type Checker interface {
	// Report is all that stands in the way of a start with these run options.
	Report(ctx context.Context, options []byte) (model.CheckReport, error)
}

// Verifier finds out whether the cluster runs what it should.
type Verifier interface {
	Verify(ctx context.Context) (model.VerifyReport, error)
}

// inspectionRoutes report on the cluster before and after an upgrade.
type inspectionRoutes struct {
	checker  Checker
	verifier Verifier
	status   Status
}

// check reports what stands in the way of a run with the options in the body, and
// tries the staged version out on every member; nothing changes.
func (a *inspectionRoutes) check(_ http.Header, r *http.Request) (int, any, error) {
	options, err := rest.ReadBody(r)
	if err != nil {
		return 0, nil, err
	}
	report, err := a.checker.Report(r.Context(), options)
	return http.StatusOK, report, err
}

// plan tells the way from the version of the cluster to the one asked for, or to
// the one that is staged, over the versions that the caller knows of.
func (a *inspectionRoutes) plan(_ http.Header, r *http.Request) (int, any, error) {
	to, came, err := rest.QueryValue(r, "to")
	if err != nil {
		return 0, nil, err
	}
	if came && to == "" {
		return 0, nil, model.Problemf(model.Malformed, "to: it is empty: name a version, or leave it out for the one that is staged")
	}
	plan, err := a.status.Plan(to, rest.QueryList(r, "known"))
	return http.StatusOK, plan, err
}

// verify looks at what every member runs, and writes and reads through each.
func (a *inspectionRoutes) verify(_ http.Header, r *http.Request) (int, any, error) {
	report, err := a.verifier.Verify(r.Context())
	return http.StatusOK, report, err
}

// features says what of this version may be used, and what is off and why.
func (a *inspectionRoutes) features(http.Header, *http.Request) (int, any, error) {
	all, err := a.status.Features()
	return http.StatusOK, all, err
}
