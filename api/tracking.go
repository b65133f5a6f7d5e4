package api

import (
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/report"
)

// Status answers queries about the cluster and its upgrade.
type Status interface {
	// Profile returns the tracking profile, which the caller must not modify.
	Profile() (model.Profile, error)
	// Progress returns the progress of the upgrade's migrations.
	Progress() (model.MigrationReport, error)
	Issues() ([]string, error)
	// Figures returns the values for the metrics.
	Figures() (report.Figures, error)
	Features() ([]model.Feature, error)
	// Plan returns the upgrades that lead to a version; "" means the staged one.
	Plan(to string, known []string) (model.Plan, error)
	// Exec returns the state of this member's own swap.
	Exec() (control.ExecAnswer, error)
}

// trackingRoutes serves the upgrade's status.
type trackingRoutes struct {
	status   Status
	runs     runs
	store    *store.Store
	standing Standing

	profile atomic.Pointer[snapshot] // cached tracking profile
	open    atomic.Pointer[snapshot] // cached public progress
}

// snapshot is a cached response body, with the store index and the members' state that it was
// rendered from.
type snapshot struct {
	index  uint64
	unable map[string]string
	unled  string
	until  time.Time // expiry; if zero, only a change invalidates it
	page   rest.Page
}

// page returns the encoded tracking profile. Every client that follows the upgrade polls it, so it is rendered
// only once per change of the store. The store index is read before rendering, so a write in between only
// causes the next request to render the page again.
func (a *trackingRoutes) page() (rest.Page, error) {
	return a.rendered(&a.profile, func() (any, error) { return a.status.Profile() })
}

// rendered returns the cached body, or renders it again if it is stale.
func (a *trackingRoutes) rendered(kept *atomic.Pointer[snapshot], body func() (any, error)) (rest.Page, error) {
	index, unable, unled := a.store.Applied(), a.standing.Unable(), a.standing.NoLeader()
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

// runPage returns the tracking profile of the run with an ID or a digest. "" selects the staged package's, else the newest.
type runPage func(name string) (rest.Page, error)

func (a *trackingRoutes) pageOf(name string) (rest.Page, error) {
	if name == "" {
		return a.page()
	}
	p, err := a.runs.ProfileOf(name)
	if err != nil {
		return rest.Page{}, err
	}
	return rest.Tagged(p)
}

func (a *trackingRoutes) get(_ http.Header, r *http.Request) (int, any, error) {
	name, err := namedRun(r)
	if err != nil {
		return 0, nil, err
	}
	p, err := a.pageOf(name)
	return http.StatusOK, p, err
}

// ofNamedRun calls a route of the profiles so that the tracking profile shows the run that the request names.
func (a *API) ofNamedRun(route func(*ProfileRoutes, http.Header, *http.Request) (int, any, error)) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		name, err := namedRun(r)
		if err != nil {
			return 0, nil, err
		}
		if name == "" {
			return route(&a.profiles, h, r)
		}
		routes := a.profiles
		routes.Tracking = func() (model.Profile, error) { return a.tracked.runs.ProfileOf(name) }
		routes.TrackingPage = func() (rest.Page, error) { return a.tracked.pageOf(name) }
		return route(&routes, h, r)
	}
}

func (a *trackingRoutes) getProgress(http.Header, *http.Request) (int, any, error) {
	m, err := a.status.Progress()
	return http.StatusOK, m, err
}

// openProgress is the part of the status that needs no login.
type openProgress struct {
	Status string `json:"status"` // none, staged, working, finished or failed
	Mode   string `json:"mode"`
	State  string `json:"state"`
	model.MigrationCount
}

// getOpen serves anonymous callers from a cache, since they may poll often.
func (a *trackingRoutes) getOpen(http.Header, *http.Request) (int, any, error) {
	p, err := a.rendered(&a.open, func() (any, error) { return a.openNumbers() })
	return http.StatusOK, p, err
}

func (a *trackingRoutes) openNumbers() (openProgress, error) {
	m, err := a.status.Progress()
	if err != nil {
		return openProgress{}, err
	}
	status := "none"
	u, err := fsm.Read(a.store, (*fsm.View).Upgrade)
	if u != nil {
		status = u.Status()
	}
	return openProgress{Status: status, Mode: m.Mode, State: m.State, MigrationCount: m.MigrationCount}, err
}
