package api

import (
	"net/http"
	"time"
)

func (a *API) hostStatus(_ http.Header, r *http.Request) (int, any, error) {
	a.Hosts.CollectReports(r.Context())
	p, err := a.Hosts.Patching(time.Now())
	return http.StatusOK, p, err
}
