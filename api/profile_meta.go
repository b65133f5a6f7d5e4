package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Meta returns a profile's client-defined metadata.
func (a *ProfileRoutes) Meta(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.Profile(rest.Name(r))
	return http.StatusOK, p.Meta, err
}

// PatchMeta patches a profile's metadata.
func (a *ProfileRoutes) PatchMeta(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.patched(r, func(patch rest.Patch, was model.Profile) (model.Profile, error) {
		p := was
		p.Meta = nil
		return p, patch.Apply(was.Meta, &p.Meta)
	})
	return http.StatusOK, p.Meta, err
}

// Actions returns an empty list, since profiles have no actions.
func (a *ProfileRoutes) Actions(_ http.Header, r *http.Request) (int, any, error) {
	_, err := a.Profile(rest.Name(r))
	return http.StatusOK, []rest.Empty{}, err
}
