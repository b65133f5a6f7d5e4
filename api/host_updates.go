package api

import (
	"net/http"
	"time"

	"github.com/theseusd/theseus/model"
)

// updateLister judges the hosts' pending updates.
type updateLister interface {
	Updates(name string, now time.Time) (model.HostUpdates, error)
}

func (a *hostRoutes) pendingUpdates(_ http.Header, r *http.Request) (int, any, error) {
	name, err := optionalText(r, "package")
	if err != nil {
		return 0, nil, err
	}
	all, err := a.updates.Updates(name, time.Now())
	return http.StatusOK, showUpdates(all), err
}
