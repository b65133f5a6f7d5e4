package upgrader

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/agent/wiring"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/notify"
	patchjob "github.com/theseusd/theseus/upgrader/patch"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/receipt"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/self/binary"
	servicejob "github.com/theseusd/theseus/upgrader/service"
	"github.com/theseusd/theseus/upgrader/stage"
)

// Pulse receives the loop's heartbeats, and is notified before a swap.
type Pulse interface {
	Listener
	self.Watcher
}

// Process is the daemon around the Upgrader.
type Process interface {
	self.Process
	// Issues returns the warnings that the process adds to the member's report.
	Issues() []string
}

// Config holds what the daemon gives to an Upgrader.
type Config struct {
	Store   *store.Store
	Cluster node.Cluster
	Process Process
	Own     *binary.Own   // this member's binary on disk
	Trust   staging.Trust // the signing keys configured on this host
	Limits  archivefile.Limits
	Self    model.Member      // this member's identity and version
	Launch  binary.Invocation // how the watcher restarts the daemon
	DataDir string
	Pulse   Pulse // optional
	Hooks   self.HookPaths
	// ServiceRoot is an optional prefix for every path of an adopted service.
	ServiceRoot string
	// Access gives migrations access to this member's API.
	Access migrate.Access
	// Connect sends a request to a member's API on a new connection.
	Connect func(ctx context.Context, m model.Member) error
	// Shapes, if set, returns the types of this version's API responses, for the canary test.
	Shapes func(context.Context) (map[string]string, error)
	// Traces, if set, records the spans of upgrades.
	Traces *trace.Recorder
	Log    *slog.Logger
}

// Upgrader carries out the three jobs on one member.
type Upgrader struct {
	*node.Node

	// The following fields are used by the daemon's API and jobs.
	Daemon     *self.Job
	Hosts      *patchjob.Service
	Keys       *stage.Keys
	Backups    *backup.Keeper
	Uploads    *stage.Receiver
	Status     *control.Status
	Control    *control.Service
	Checker    *control.Checker
	Verifier   *control.Verifier
	Absence    *control.StopJudge
	Migrations *migrate.Runner
	Notifier   *notify.Sender

	process Process
	loop    *loopClock

	// The following fields are used by the main loop; see duties.
	cleaner  *cleaner
	attester *stage.Attester
	starter  *control.Starter
	driver   *drive.Driver
	troubles *troubles

	agent    *wiring.Agent
	migrator *servicejob.Migrator
	pruner   *servicejob.Pruner
	keeper   *servicejob.Keeper
	keyRelay *servicejob.KeyRelay
	root     *self.RootWatcher
	comparer *drive.Comparer
	prober   *receipt.Prober
	receipts *receipt.Maker
	timeline receipt.Timeline
}

// CompareRecords periodically compares the members' records until ctx is done.
func (u *Upgrader) CompareRecords(ctx context.Context) error { return u.comparer.Run(ctx) }

// MakeReceipts issues a receipt for each upgrade that ends, until ctx is done.
func (u *Upgrader) MakeReceipts(ctx context.Context) error { return u.receipts.Run(ctx) }

// SendNotifications notifies operators about upgrades until ctx is done.
func (u *Upgrader) SendNotifications(ctx context.Context) error { return u.Notifier.Run(ctx) }

// ProbeOthers measures the impact of upgrades on clients until ctx is done.
func (u *Upgrader) ProbeOthers(ctx context.Context) error { return u.prober.Run(ctx) }

// New returns an Upgrader and registers its handlers for calls from other members. Call Run to
// start it.
func New(c Config) *Upgrader {
	loop := newLoopClock(c.Pulse)
	n := &node.Node{Self: c.Self, Records: c.Store, Store: c.Store, Cluster: c.Cluster, Loop: loop, DataDir: c.DataDir,
		Limits: c.Limits, Log: c.Log}
	u := &Upgrader{Node: n, process: c.Process, loop: loop, troubles: newTroubles(c.Log)}
	u.Keys = &stage.Keys{Node: n, Own: c.Trust}
	u.Backups = backup.New(n)
	u.Migrations = &migrate.Runner{Node: n, Access: c.Access}
	u.comparer = drive.NewComparer(n)
	u.openDaemon(c)
	u.openServices(c.ServiceRoot)
	u.openEngine()
	u.openHosts()
	u.openReports(c.Traces)
	n.Cluster.Handle(peer.PathHealth, func(ctx context.Context, _ json.RawMessage) (any, error) { return u.health(ctx) })
	n.Cluster.Handle(control.PathStanding, u.answerStanding)
	return u
}

// openDaemon creates the job that upgrades Theseus itself.
func (u *Upgrader) openDaemon(c Config) {
	u.Daemon = self.New(self.Exchange{Node: u.Node, Process: c.Process, Own: c.Own, Watcher: c.Pulse, Launch: c.Launch}, u.Keys, c.Hooks)
	u.prober = receipt.NewProber(u.Node, c.Connect, u.Daemon.Capabilities)
	u.Daemon.Backups = u.Backups
	u.Daemon.Migrations = u.Migrations
	u.Daemon.Prober = u.prober
	u.Daemon.Canary.Shapes = c.Shapes
}

// openEngine creates the parts that stage, check, start and drive every kind of run.
func (u *Upgrader) openEngine() {
	n, services := u.Node, u.agent.Services
	u.Checker = &control.Checker{Node: n, Comparer: u.comparer, Migrator: u.Migrations, Jobs: jobChecks{u}}
	u.Checker.Listen()
	u.Uploads = stage.NewReceiver(&stage.Admission{Node: n, Keys: u.Keys, Members: u.Checker}, u.Daemon.SpaceRefusals)
	u.attester = &stage.Attester{Node: n, Uploads: u.Uploads, Unpack: u.unpack}
	u.cleaner = &cleaner{Job: u.Daemon, uploads: u.Uploads, root: u.root}
	u.starter = &control.Starter{Node: n, Checker: u.Checker, Now: time.Now}
	u.driver = drive.New(drive.Config{Node: n, Daemon: u.Daemon, Services: u.agent.Executor, Apart: u.comparer.Apart,
		Near: u.Daemon.Near, Now: time.Now})
	u.Control = &control.Service{Node: n, Checker: u.Checker, Data: u.Migrations, Uploads: u.Uploads,
		Deleted: u.cleaner.Dropped, Unwell: services.Unwell, Started: services.Started}
	u.Verifier = &control.Verifier{Node: n, Canary: u.Daemon.Canary, Comparer: u.comparer, Services: services}
	u.Absence = &control.StopJudge{Node: n, Services: services}
}

// openHosts creates the job that patches and reboots hosts.
func (u *Upgrader) openHosts() {
	u.Hosts = &patchjob.Service{Node: u.Node, Checker: u.Checker, Agents: u.agent.Hosts(), Prometheus: patchjob.Firing,
		PrometheusUptime: patchjob.SourceUptime, PrometheusReach: patchjob.ExamineQuery, PrometheusBacking: patchjob.SurveyBacking}
	node.Handle(u.Cluster, patchjob.PathAlertTest, u.Hosts.AnswerAlertTest)
}

// openReports creates the parts that tell people about runs.
func (u *Upgrader) openReports(traces *trace.Recorder) {
	u.Status = &control.Status{Node: u.Node, Comparer: u.comparer, Companions: u.agent.Services.Companions,
		Calls: u.Hosts.Calls, Host: u.agent.Inventory.HostStatus, Instances: u.agent.Monitor.Instances}
	u.receipts = &receipt.Maker{Node: u.Node}
	u.timeline = receipt.Timeline{Self: u.Self.ID, Recorder: traces}
	u.Notifier = notify.New(u.Node, notify.NewPoster(), u.Hosts)
	u.Cluster.Handle(notify.PathTest, u.Notifier.AnswerTest)
}

// Stalled reports whether the main loop hangs. The member may still serve requests, but cannot take
// part in an upgrade. It is safe for concurrent use.
func (u *Upgrader) Stalled() bool { return u.loop.Stalled() }
