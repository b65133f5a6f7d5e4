package api

import (
	"net/http"
	"time"

	"github.com/theseusd/theseus/model"
)

// patchStatus says from the records whether the hosts are patched, and whether a person is needed.
type patchStatus interface {
	Patching(now time.Time) (model.Patching, error)
}

func (a *hostRoutes) status(http.Header, *http.Request) (int, any, error) {
	p, err := a.patching.Patching(time.Now())
	return http.StatusOK, p, err
}
