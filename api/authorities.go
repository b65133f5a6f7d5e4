package api

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Authorities are the CAs that clients of the API trust.
type Authorities interface {
	CAs(ctx context.Context) ([]model.CA, error)
	// RotateCA makes a new one, which takes the place of the current one once that is retired.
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
