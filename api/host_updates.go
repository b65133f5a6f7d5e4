package api

import (
	"net/http"
	"time"
)

func (a *API) pendingUpdates(_ http.Header, r *http.Request) (int, any, error) {
	name, err := optionalText(r, "package")
	if err != nil {
		return 0, nil, err
	}
	all, err := a.Hosts.Updates(name, time.Now())
	return http.StatusOK, showUpdates(all), err
}
