package api

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/metrics"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Cluster is the API's interface to the cluster.
type Cluster interface {
	access.Cluster
	Standing
	Members
	Inviter
	Authorities
	metrics.Cluster
}

// Standing reports this member's view of the cluster.
type Standing interface {
	Leader() (id string, ok bool)
	// Removed reports whether this member was removed from the cluster.
	Removed() bool
	// Unable returns, by ID, the members that cannot work, each with its reason.
	Unable() map[string]string
	// NoLeader returns why this member knows no leader, or "" if it knows one.
	NoLeader() string
}

// Control handles operators' requests about the upgrade.
type Control interface {
	Staging
	Rollout
	Steering
}

// Migrations gives access to the migrations that run on this member.
type Migrations interface {
	// Pass returns the permissions of the migration that holds secret.
	Pass(secret string) (model.Pass, bool)
}

// Deps holds the API's dependencies.
type Deps struct {
	Store      *store.Store
	DataDir    string // holds the host token; "" accepts no host token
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
	Restarts   restarts
	Hosts      hosts
	Estate     estate
	Withholder withholder
	Runs       runs
	RunControl runControl
	Roles      roles
	Patching   patchStatus
	Setup      hostSetup
	Clients    serviceDetails
	Updates    updateLister
	Steering   steering
	Calls      serviceCalls
	Guards     guards
	Process    Process
	Support    *Collector   // nil: members' logs and support bundles are not served
	Self       model.Member // this member's identity and version

	// Contained is true for a container's first process, which cannot upgrade itself.
	Contained bool
	// MetricsPublic serves the metrics without a login.
	MetricsPublic bool
}

// Process gives access to the daemon's process state.
type Process interface {
	metrics.Process
	RebarProcess
}

// records reads this member's copy of the replicated records.
type records interface {
	View(read func(*fsm.View) error) error
}

// API is the HTTP handler. It can serve before its dependencies are open: requests that need them
// wait for SetReady.
type API struct {
	log     *slog.Logger
	router  *rest.Router
	gate    gate
	metrics *metrics.Registry

	// SetReady sets the fields below. No request uses them until SetReady has run.
	access    *access.Control
	member    memberRoutes
	users     userRoutes
	consensus consensusRoutes
	invites   inviteRoutes
	cas       caRoutes
	profiles  ProfileRoutes
	rebar     RebarRoutes
	events    EventSource
	changed   func() <-chan struct{} // closed when the records change
	jobs      jobRoutes
	keys      keyRoutes
	uploads   uploadRoutes
	rollout   rolloutRoutes
	inspected inspectionRoutes
	tracked   trackingRoutes
	backups   backupRoutes
	schedule  backupScheduleRoutes
	restores  profileRestoreRoutes
	past      historyRoutes
	notified  notificationRoutes
	setup     setupRoutes
	services  serviceRoutes
	hosts     hostRoutes
	runs      runRoutes
	steering  steeringRoutes
	guards    guards
	support   supportRoutes
	restart   restartRoutes
}

// New returns an API that waits for SetReady.
func New(log *slog.Logger) *API {
	a := &API{log: log, router: rest.New(log, translated), gate: gate{started: make(chan struct{})}, metrics: metrics.New()}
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
func (a *API) Awaits(what string) { a.gate.awaited.Store(&what) }

// SetReady installs the dependencies and releases waiting requests. Call it once.
func (a *API) SetReady(d Deps) {
	a.access = access.New(access.Config{Records: d.Store, Cluster: d.Cluster, Pass: d.Migrations.Pass, Through: d.Self.Name, Log: a.log, DataDir: d.DataDir})
	a.member = memberRoutes{self: d.Self, contained: d.Contained, store: d.Store, leader: d.Cluster.Leader, removed: d.Cluster.Removed,
		issues: d.Status.Issues, calls: d.Calls, issue: a.access.IssueFor}
	a.users = userRoutes{records: d.Store, access: a.access, self: d.Self.ID}
	a.consensus = consensusRoutes{self: d.Self, records: d.Store, cluster: d.Cluster, roles: d.Roles,
		leader: d.Cluster.Leader, absence: d.Absence}
	a.invites = inviteRoutes{records: d.Store, cluster: d.Cluster, acting: a.access.Acting, refused: a.access.Refused}
	a.cas = caRoutes{d.Cluster}
	a.tracked = trackingRoutes{status: d.Status, runs: d.Runs, store: d.Store, standing: d.Cluster}
	a.profiles = NewProfileRoutes(ProfileConfig{Records: d.Store, Write: a.access.Write, Opened: a.access.Opened, Tracking: d.Status.Profile, TrackingPage: a.tracked.page})
	a.changed = d.Store.Changed
	a.events = EventSource{Records: d.Store, Kinds: a.followed(d), Write: a.access.Write, Opened: a.access.Opened,
		Committed: func() uint64 { return d.Cluster.State().Committed }, ReadIndex: d.Cluster.ReadIndex}
	a.rebar = RebarRoutes{RebarConfig: RebarConfig{Kinds: []rest.ListKind{kindOfJobs(), Kind(), kindOfUsers()}, Runner: d.Jobs, Process: d.Process}}
	a.jobs = jobRoutes{jobs: d.Jobs, changed: d.Store.Changed}
	a.keys = keyRoutes{keys: d.Keys, access: a.access, records: d.Store}
	a.uploads = uploadRoutes{uploads: d.Uploads, staging: d.Control}
	a.rollout = rolloutRoutes{rollout: d.Control, steering: d.Control, swap: d.Status.Exec, page: a.tracked.pageOf}
	a.inspected = inspectionRoutes{checker: d.Checker, verifier: d.Verifier, status: d.Status}
	a.backups = backupRoutes{backups: d.Backups, note: a.access.Note}
	a.schedule = backupScheduleRoutes{records: d.Store, access: a.access}
	a.restores = profileRestoreRoutes{backups: d.Backups, records: d.Store, access: a.access, readIndex: a.gate.readIndex}
	a.services = serviceRoutes{services: d.Services, details: d.Clients, control: d.RunControl, page: a.tracked.pageOf}
	a.hosts = hostRoutes{hosts: d.Hosts, estate: d.Estate, withholder: d.Withholder, self: d.Self.ID, page: a.tracked.pageOf}
	a.hosts.patching = d.Patching
	a.hosts.updates = d.Updates
	a.hosts.guards = d.Guards
	a.guards = d.Guards
	a.steering = steeringRoutes{d.Steering, d.Guards}
	a.runs = runRoutes{runs: d.Runs, control: d.RunControl, page: a.tracked.pageOf}
	a.support = supportRoutes{deps: d, info: a.member.ownInfo, note: a.access.Note}
	a.restart = restartRoutes{d.Restarts}
	a.past = historyRoutes{records: d.Store, patching: d.Patching}
	a.notified = notificationRoutes{notifier: d.Notifier, records: d.Store, access: a.access}
	a.setup = setupRoutes{hosts: d.Setup, records: d.Store, access: a.access, receivers: &a.notified, metrics: a.metrics}
	// Open the metrics before admitting requests, so that the downtime they report ends no later than a
	// client's first response.
	a.metrics.Open(metrics.Sources{Self: d.Self, Process: d.Process, Cluster: d.Cluster, Status: d.Status, Records: d.Store,
		Patching: d.Patching.Patching, Checks: a.gate.readinessChecks, Restart: a.restart.last})
	a.gate.open(d)
}

// Run does the API's background work. Call it after SetReady; it returns when ctx is done.
func (a *API) Run(ctx context.Context) error { return a.access.Run(ctx) }

// SetDraining marks a server that is about to restart. While it is set, every response closes its
// connection and /readyz fails.
func (a *API) SetDraining(draining bool) {
	a.gate.draining.Store(draining)
	a.router.SetDraining(draining)
}

func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.router.ServeHTTP(w, r) }

// Shapes returns the JSON type of each field in the responses to reads, by route and field path. It is safe
// to call repeatedly.
func (a *API) Shapes(ctx context.Context) (map[string]string, error) { return a.router.Shapes(ctx) }
