package api

import (
	"context"
	"net/http"
	"time"

	"github.com/theseusd/theseus/model"
)

// patchStatus says from the records whether the hosts are patched, and whether a person is needed.
type patchStatus interface {
	Patching(now time.Time) (model.Patching, error)
}

// reportCollector is a patchStatus that can bring its records up to date.
type reportCollector interface {
	CollectReports(ctx context.Context)
}

func (a *hostRoutes) status(_ http.Header, r *http.Request) (int, any, error) {
	if c, can := a.patching.(reportCollector); can {
		c.CollectReports(r.Context())
	}
	p, err := a.patching.Patching(time.Now())
	return http.StatusOK, p, err
}
