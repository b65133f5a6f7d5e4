package api

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/events"
	"github.com/theseusd/theseus/api/listing"
	"github.com/theseusd/theseus/api/metrics"
	"github.com/theseusd/theseus/api/profile"
	"github.com/theseusd/theseus/api/rebar"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Cluster is what the API asks of the member's place in the cluster.
type Cluster interface {
	access.Cluster
	Standing
	Members
	Inviter
	Authorities
	metrics.Cluster
}

// Standing is how the member stands in the cluster.
type Standing interface {
	Leader() (id string, ok bool)
	// Removed reports whether this member was taken out of the cluster.
	Removed() bool
	// Unable are the members that cannot do their part in the cluster, by id, with the reason.
	Unable() map[string]string
	// NoLeader is why this member knows no leader; "" is that it knows one.
	NoLeader() string
}

// Control does what operators ask of the upgrade.
type Control interface {
	Staging
	Rollout
	Steering
}

// Migrations are those at work on this member.
type Migrations interface {
	// Pass is what the migration may do that was handed the secret.
	Pass(secret string) (model.Pass, bool)
}

// Deps are the floors below.
type Deps struct {
	Store      *store.Store
	Cluster    Cluster
	Status     Status
	Control    Control
	Checker    Checker
	Verifier   Verifier
	Absence    Absence
	Uploads    Uploads
	Backups    Backups
	Migrations Migrations
	Jobs       Jobs
	Keys       Keys
	Notifier   Notifier
	Services   Services
	Process    Process
	Self       model.Member // this member, as it reports itself

	// Contained is for the first process of a container, which cannot be exchanged.
	Contained bool
	// MetricsPublic has everybody read the metrics.
	MetricsPublic bool
}

// Process is this member as a process.
type Process interface {
	metrics.Process
	rebar.Process
}

// records are what the cluster has agreed on, as this member has it.
type records interface {
	View(read func(*fsm.View) error) error
}

// API answers HTTP requests. It may serve before the floors below are open:
// requests that need them wait for SetReady.
type API struct {
	log     *slog.Logger
	router  *rest.Router
	gate    gate
	metrics *metrics.Registry

	// SetReady fills in what follows: no request gets there before.
	access    *access.Control
	member    memberRoutes
	users     userRoutes
	consensus consensusRoutes
	invites   inviteRoutes
	cas       caRoutes
	profiles  profile.Routes
	rebar     rebar.Routes
	events    events.Source
	changed   func() <-chan struct{} // closed when the records change
	jobs      jobRoutes
	keys      keyRoutes
	uploads   uploadRoutes
	rollout   rolloutRoutes
	inspected inspectionRoutes
	tracked   trackingRoutes
	backups   backupRoutes
	past      historyRoutes
	notified  notificationRoutes
	services  serviceRoutes
}

// New makes an API that is not ready yet.
func New(log *slog.Logger) *API {
	a := &API{log: log, router: rest.New(log, translated), gate: gate{started: make(chan struct{})}, metrics: metrics.New()}
	a.router.Count(a.metrics)
	a.route()
	return a
}

// AllowOrigins lets pages of other origins use the API in a browser; "*" lets all read. Call it
// before there are any requests.
func (a *API) AllowOrigins(origins []string) error { return a.router.AllowOrigins(origins) }

// Trace has r record the requests. Call it before there are any.
func (a *API) Trace(r *trace.Recorder) { a.router.Trace(r) }

// Awaits says what this member waits for before SetReady, and what to do.
func (a *API) Awaits(what string) { a.gate.awaited.Store(&what) }

// SetReady hands over the floors below and lets waiting requests go on. It is
// called once.
func (a *API) SetReady(d Deps) {
	a.access = access.New(access.Config{Records: d.Store, Cluster: d.Cluster, Pass: d.Migrations.Pass, Through: d.Self.Name, Log: a.log})
	a.member = memberRoutes{self: d.Self, contained: d.Contained, store: d.Store, leader: d.Cluster.Leader, issues: d.Status.Issues, issue: a.access.Issue}
	a.users = userRoutes{records: d.Store, access: a.access}
	a.consensus = consensusRoutes{self: d.Self, records: d.Store, cluster: d.Cluster, leader: d.Cluster.Leader, absence: d.Absence}
	a.invites = inviteRoutes{records: d.Store, cluster: d.Cluster, acting: a.access.Acting, refused: a.access.Refused}
	a.cas = caRoutes{d.Cluster}
	a.tracked = trackingRoutes{status: d.Status, store: d.Store, standing: d.Cluster}
	a.profiles = profile.New(profile.Config{Records: d.Store, Write: a.access.Write, Opened: a.access.Opened, Tracking: d.Status.Profile, TrackingPage: a.tracked.page})
	a.changed = d.Store.Changed
	a.events = events.Source{Records: d.Store, Kinds: a.followed(d), Write: a.access.Write, Opened: a.access.Opened,
		Committed: func() uint64 { return d.Cluster.State().Committed }, ReadIndex: d.Cluster.ReadIndex}
	a.rebar = rebar.Routes{Config: rebar.Config{Kinds: []listing.Kind{kindOfJobs(), profile.Kind(), kindOfUsers()}, Runner: d.Jobs, Process: d.Process}}
	a.jobs = jobRoutes{jobs: d.Jobs, changed: d.Store.Changed}
	a.keys = keyRoutes{keys: d.Keys, access: a.access, records: d.Store}
	a.uploads = uploadRoutes{uploads: d.Uploads, staging: d.Control}
	a.rollout = rolloutRoutes{rollout: d.Control, steering: d.Control, swap: d.Status.Exec, page: a.tracked.page}
	a.inspected = inspectionRoutes{checker: d.Checker, verifier: d.Verifier, status: d.Status}
	a.backups = backupRoutes{backups: d.Backups, note: a.access.Note}
	a.services = serviceRoutes{services: d.Services, page: a.tracked.page}
	a.past = historyRoutes{records: d.Store}
	a.notified = notificationRoutes{notifier: d.Notifier, records: d.Store, access: a.access}
	// Before the gate: who is answered from then on must not see less time pass than the metrics say.
	a.metrics.Open(metrics.Sources{Self: d.Self, Process: d.Process, Cluster: d.Cluster, Status: d.Status, Checks: a.gate.holding})
	a.gate.open(d)
}

// Run does what is due while no request waits for it, from SetReady until ctx is over.
func (a *API) Run(ctx context.Context) error { return a.access.Run(ctx) }

// SetDraining is for a server that is about to leave: while it does, every answer ends
// its connection, and /readyz fails.
func (a *API) SetDraining(draining bool) {
	a.gate.draining.Store(draining)
	a.router.SetDraining(draining)
}

func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.router.ServeHTTP(w, r) }

// Shapes are the types of what this API answers to reading, by route and place. It may
// be called again.
func (a *API) Shapes(ctx context.Context) (map[string]string, error) { return a.router.Shapes(ctx) }
