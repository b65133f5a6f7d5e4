package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// getMeta returns a profile's client-defined metadata.
func (a *API) getMeta(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.profile(rest.Name(r))
	return http.StatusOK, p.Meta, err
}

// patchMeta patches a profile's metadata.
func (a *API) patchMeta(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.patched(r, func(patch rest.Patch, was model.Profile) (model.Profile, error) {
		p := was
		p.Meta = nil
		return p, patch.Apply(was.Meta, &p.Meta)
	})
	return http.StatusOK, p.Meta, err
}

// profileActions returns an empty list, since profiles have no actions.
func (a *API) profileActions(_ http.Header, r *http.Request) (int, any, error) {
	_, err := a.profile(rest.Name(r))
	return http.StatusOK, []rest.Empty{}, err
}
