package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Authorities manages the CAs that API clients trust.
type Authorities interface {
	CAs(ctx context.Context) ([]model.CA, error)
	// RotateCA creates a new CA, which takes over when the current one is retired.
	RotateCA(ctx context.Context) error
	RetireCA(ctx context.Context) error
}

type caRoutes struct{ cas Authorities }

func (a *caRoutes) list(_ http.Header, r *http.Request) (int, any, error) {
	cas, err := a.cas.CAs(r.Context())
	return http.StatusOK, cas, err
}

func (a *caRoutes) rotate(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.cas.RotateCA(r.Context())
}

func (a *caRoutes) retire(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.cas.RetireCA(r.Context())
}
