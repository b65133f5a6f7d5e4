package api

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/metrics"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/trace"
)

// API is the HTTP handler. It can serve before its dependencies are open: requests that need them
// wait for SetReady.
type API struct {
	log     *slog.Logger
	router  *rest.Router
	metrics *metrics.Registry

	started  chan struct{}          // closed by SetReady
	awaited  atomic.Pointer[string] // reason for a slow start
	draining atomic.Bool            // the server is about to restart

	trackingCache atomic.Pointer[snapshot]
	progressCache atomic.Pointer[snapshot]

	// The fields below may be read only after started is closed.
	Deps
	access      *access.Control
	sizeLimiter *sizeLimiter
	eventKinds  []eventKind
}

// New returns an API that waits for SetReady.
func New(log *slog.Logger) *API {
	a := &API{log: log, router: rest.New(log, translated), started: make(chan struct{}), metrics: metrics.New()}
	a.router.Count(a.metrics)
	a.route()
	return a
}

// AllowOrigins lets browser pages from other origins use the API; "*" gives all origins read
// access. Call it before serving.
func (a *API) AllowOrigins(origins []string) error { return a.router.AllowOrigins(origins) }

// Trace records requests in r. Call it before serving.
func (a *API) Trace(r *trace.Recorder) { a.router.Trace(r) }

// Awaits sets the reason and remedy with which requests are refused until SetReady is called.
func (a *API) Awaits(what string) { a.awaited.Store(&what) }

// SetReady installs the dependencies, answers the other members' calls for support, and releases waiting requests.
// Call it once, during startup.
func (a *API) SetReady(d Deps) {
	a.Deps = d
	a.access = access.New(access.Config{Records: d.Store, Cluster: d.Cluster, Pass: d.Migrations.Pass, Through: d.Self.Name, Log: a.log, DataDir: d.DataDir})
	a.sizeLimiter = &sizeLimiter{records: d.Store, reserved: map[string]int{}}
	a.eventKinds = a.followed()
	d.Cluster.Handle(pathLog, a.handleLog)
	d.Cluster.Handle(pathReport, a.handleReport)
	// Open the metrics before admitting requests, so that the downtime they report ends no later than a
	// client's first response.
	a.metrics.Open(metrics.Sources{Self: d.Self, Process: d.Process, Cluster: d.Cluster, Status: d.Status, Records: d.Store,
		Patching: d.Hosts.Patching, Checks: a.readinessChecks, Restart: d.Restarts.Last})
	close(a.started)
}

// Run does the API's background work. Call it after SetReady; it returns when ctx is done.
func (a *API) Run(ctx context.Context) error { return a.access.Run(ctx) }

// SetDraining marks a server that is about to restart. While it is set, every response closes its
// connection and /readyz fails.
func (a *API) SetDraining(draining bool) {
	a.draining.Store(draining)
	a.router.SetDraining(draining)
}

func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.router.ServeHTTP(w, r) }

// Shapes returns the JSON type of each field in the responses to reads, by route and field path. It is safe
// to call repeatedly.
func (a *API) Shapes(ctx context.Context) (map[string]string, error) { return a.router.Shapes(ctx) }
