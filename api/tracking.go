package api

import (
	"context"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

// snapshot is a cached response body, with the store index and the members' state that it was
// rendered from.
type snapshot struct {
	index  uint64
	unable map[string]string
	unled  string
	until  time.Time // expiry; if zero, only a change invalidates it
	page   rest.Page
}

// trackingPage returns the encoded tracking profile. Every client that follows the upgrade polls it, so it is rendered
// only once per change of the store. The store index is read before rendering, so a write in between only
// causes the next request to render the page again.
func (a *API) trackingPage() (rest.Page, error) {
	return a.rendered(&a.trackingCache, func() (any, error) { return a.Status.Profile() })
}

// rendered returns the cached body, or renders it again if it is stale.
func (a *API) rendered(kept *atomic.Pointer[snapshot], body func() (any, error)) (rest.Page, error) {
	index, unable, unled := a.Store.Applied(), a.Cluster.Unable(), a.Cluster.NoLeader()
	if s := kept.Load(); s != nil && s.index == index && s.unled == unled && maps.Equal(s.unable, unable) && (s.until.IsZero() || s.until.After(time.Now())) {
		return s.page, nil
	}
	v, err := body()
	if err != nil {
		return rest.Page{}, err
	}
	p, err := rest.Tagged(v)
	if err == nil {
		profile, _ := v.(model.Profile) // other bodies do not expire
		kept.Store(&snapshot{index: index, unable: unable, unled: unled, until: report.ExpectedEnd(profile), page: p})
	}
	return p, err
}

// trackingProfile returns the profile of the run with an ID or a digest. "" selects the staged package's, else the newest.
func (a *API) trackingProfile(name string) (model.Profile, error) {
	if name == "" {
		return a.Status.Profile()
	}
	return a.Status.ProfileOf(name)
}

// pageOf is trackingProfile, encoded.
func (a *API) pageOf(name string) (rest.Page, error) {
	if name == "" {
		return a.trackingPage()
	}
	p, err := a.Status.ProfileOf(name)
	if err != nil {
		return rest.Page{}, err
	}
	return rest.Tagged(p)
}

func (a *API) upgradeStatus(_ http.Header, r *http.Request) (int, any, error) {
	name, err := namedRun(r)
	if err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(name)
	return http.StatusOK, p, err
}

func (a *API) upgradeProgress(_ http.Header, r *http.Request) (int, any, error) {
	m, err := a.Status.Progress(r.Context())
	return http.StatusOK, m, err
}

// openProgress is the part of the status that needs no login.
type openProgress struct {
	Status string `json:"status"` // none, staged, working, finished or failed
	Mode   string `json:"mode"`
	State  string `json:"state"`
	model.MigrationCount
}

// publicProgress serves anonymous callers from a cache, since they may poll often.
func (a *API) publicProgress(_ http.Header, r *http.Request) (int, any, error) {
	p, err := a.rendered(&a.progressCache, func() (any, error) { return a.openNumbers(r.Context()) })
	return http.StatusOK, p, err
}

func (a *API) openNumbers(ctx context.Context) (openProgress, error) {
	m, err := a.Status.Progress(ctx)
	if err != nil {
		return openProgress{}, err
	}
	status := "none"
	u, err := fsm.Read(a.Store, (*fsm.View).Upgrade)
	if u != nil {
		status = u.Status()
	}
	return openProgress{Status: status, Mode: m.Mode, State: m.State, MigrationCount: m.MigrationCount}, err
}
