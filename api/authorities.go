package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
)

func (a *API) listCAs(_ http.Header, r *http.Request) (int, any, error) {
	cas, err := a.Cluster.CAs(r.Context())
	return http.StatusOK, cas, err
}

func (a *API) rotateCA(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Cluster.RotateCA(r.Context())
}

func (a *API) retireCA(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Cluster.RetireCA(r.Context())
}
