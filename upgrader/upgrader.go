package upgrader

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"io"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/wiring"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/notify"
	patchjob "github.com/theseusd/theseus/upgrader/patch"
	"github.com/theseusd/theseus/upgrader/receipt"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/self/binary"
	servicejob "github.com/theseusd/theseus/upgrader/service"
	"github.com/theseusd/theseus/upgrader/stage"
)

// Cluster is the upgrader's interface to the cluster. Every call may be repeated.
type Cluster interface {
	// Propose commits a command and returns once it is applied locally. A repeated command gets the
	// same answer and is not applied twice.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// Note adds an audit line for a user's action that has no command.
	Note(ctx context.Context, class model.AuditClass, what string) error
	// ProposeChunk commits a chunk of a package.
	ProposeChunk(ctx context.Context, c fsm.Chunk) error
	// ReadIndex waits until the local store has every commit from before the call.
	ReadIndex(ctx context.Context) error

	Leading() bool
	Leadership() <-chan struct{}
	HandOver(ctx context.Context, to string) error
	Voters() []string
	// Unable returns, by ID, the members that cannot work, each with reason and remedy.
	Unable() map[string]string
	// NoLeader returns why this member knows no leader, with a remedy, or "" if it knows one.
	NoLeader() string
	// SkipWithOthers makes this member's next start skip the entry at which its store stopped, if a
	// majority of the others has skipped it.
	SkipWithOthers(ctx context.Context) (bool, error)
	// Ping returns an error unless a member answers.
	Ping(ctx context.Context, member string) error

	// Purposed creates a key that the cluster's CA certifies for one purpose, given as a URI.
	Purposed(purpose string) (crypto.Signer, []*x509.Certificate, error)
	// Compact drops old log entries, including the stubs of package chunks. trailing is the number of
	// newest entries to keep.
	Compact(ctx context.Context, trailing uint64) error
	// Call calls a member, possibly this one, over the member port.
	Call(ctx context.Context, member, path string, in, out any) error
	// Handle registers the handler for a Call path.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
	// Fetch requests a byte stream from another member. The caller closes the body.
	Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error)
	// HandleStream registers the handler for a Fetch path.
	HandleStream(path string, answer func(context.Context, json.RawMessage) (io.ReadCloser, int64, error))
}

// Pulse receives the loop's heartbeats, and is notified before a swap.
type Pulse interface {
	Listener
	self.Watcher
}

// Config holds an Upgrader's dependencies.
type Config struct {
	Store   *store.Store
	Cluster Cluster
	Process self.Process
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
	// Troubles, if set, returns process issues to add to the member's report.
	Troubles func() []string
	// Favor, if set, is called on the leader with the members that need the log without delay.
	Favor func(members []string)
	// InContact, if set, reports on the leader whether a member answers its heartbeats and has announced no fault.
	InContact func(member string) bool
	// NextStart, if set, returns the problems that a re-execution would have with the current settings.
	NextStart func() []string
	// PendingEdits, if set, returns those problems of NextStart that the running process does not have. They
	// hold up every re-execution.
	PendingEdits func() []string

	// Connect sends a request to a member's API on a new connection.
	Connect func(ctx context.Context, m model.Member) error
	// Shapes, if set, returns the types of this version's API responses, for the canary test.
	Shapes func(context.Context) (map[string]string, error)
	// Traces, if set, records the spans of upgrades.
	Traces *trace.Recorder
	Log    *slog.Logger
}

// Upgrader carries out upgrades on one member.
type Upgrader struct {
	Config

	// The following fields are used by the daemon's API and jobs.
	Keys       *stage.Keys
	Backups    *backup.Keeper
	Uploads    *stage.Receiver
	Status     *control.Status
	Control    *control.Service
	Checker    *control.Checker
	Verifier   *control.Verifier
	Absence    *control.StopJudge
	Migrations *migrate.Runner
	Conversion *self.Converter
	Notifier   *notify.Sender
	Restarts   *self.Restarter
	Hosts      *patchjob.Service

	loop   *LoopClock
	health *Health

	// The following fields are used by the main loop; see duties.
	cleaner  *Cleaner
	attester *stage.Attester
	starter  *control.Starter
	hooks    *self.Hooks
	driver   *drive.Driver
	follower *self.Follower
	troubles *troubles

	agent     *wiring.Agent
	migrator  *servicejob.Migrator
	pruner    *servicejob.Pruner
	keeper    *servicejob.Keeper
	keyRelay  *servicejob.KeyRelay
	root      *self.RootWatcher
	trials    *self.TrialRunner
	candidate *self.Examiner
	holder    *self.Turn
	canary    *self.Canary
	comparer  *drive.Comparer
	prober    *receipt.Prober
	receipts  *receipt.Maker
	timeline  receipt.Timeline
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
	backups := backup.New(backup.Config{Records: c.Store, Cluster: c.Cluster, Peers: c.Cluster, Self: c.Self, DataDir: c.DataDir, Log: c.Log})
	u := &Upgrader{Config: c, Backups: backups, loop: NewLoopClock(c.Pulse), troubles: newTroubles(c.Log),
		timeline: receipt.Timeline{Self: c.Self.ID, Recorder: c.Traces}}
	u.hooks = self.NewHooks(self.HookConfig{HookPaths: c.Hooks, Records: c.Store, Cluster: c.Cluster, Self: c.Self, DataDir: c.DataDir,
		Rest: jobs.Backoff, Busy: u.loop.Busy, Log: c.Log})
	u.health = NewHealth(HealthConfig{Self: c.Self, Store: c.Store, Cluster: c.Cluster, Loop: u.loop, Posted: u.hooks.Posted})
	u.comparer = drive.NewComparer(drive.CompareConfig{Self: c.Self, Records: c.Store, Service: c.Store, Cluster: c.Cluster, Look: u.lookAtDaemon, Log: c.Log})
	u.prober = receipt.NewProber(receipt.ImpactConfig{Self: c.Self, Cluster: c.Cluster, Connect: c.Connect, Capabilities: u.capabilities, Log: c.Log})
	u.receipts = receipt.New(receipt.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Log: c.Log})
	u.Notifier = notify.New(notify.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Poster: notify.NewPoster(), Log: c.Log})
	u.Status = control.NewStatus(control.StatusConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Comparer: u.comparer, Notifications: notify.Issues,
		Actions:    func(p ledger.Picture) []view.Action { return u.Control.Actions(p) },
		Companions: func(p ledger.Picture) []string { return u.agent.Services.Companions(p) },
		Calls:      func(now time.Time) ([]model.OperatorCall, error) { return u.Hosts.Calls(now) },
		Host:       func() *model.HostStatus { return u.agent.Inventory.HostStatus() },
		Instances:  func() ([]model.Instance, bool) { return u.agent.Monitor.Instances() }})
	u.Migrations = migrate.New(migrate.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, DataDir: c.DataDir, Access: c.Access,
		Package: u.pkg, Busy: u.loop.Busy, Log: c.Log})
	u.Conversion = self.NewConverter(self.ConvertConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster})
	u.Keys = stage.NewKeys(stage.TrustConfig{Own: c.Trust, Records: c.Store, Package: u.pkg})
	u.openExecutables()
	u.openServices()
	u.Restarts = self.NewRestarter(self.RestartConfig{Self: c.Self, Records: restartable{u}, Cluster: c.Cluster, Daemon: restartable{u}, Log: c.Log})
	u.Checker = control.NewChecker(u.readiness())
	admitted := stage.NewAdmission(stage.AdmissionConfig{Records: c.Store, Members: u.Checker, Trust: u.Keys.Now, Limits: c.Limits})
	u.Uploads = stage.NewReceiver(stage.UploadConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Peers: c.Cluster, Limit: c.Limits.Size,
		Admit: admitted.Admit, Arriving: admitted.Arriving, Room: u.spaceRefusals, Completed: admitted.Completed, Log: c.Log})
	u.openDuties()
	u.Control = control.New(control.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Checker: u.Checker, Data: u.Migrations, Uploads: u.Uploads,
		Deleted: u.cleaner.Dropped, Unwell: u.agent.Services.Unwell, Ping: c.Cluster.Ping, Started: u.agent.Services.Started})
	u.Hosts = &patchjob.Service{Records: c.Store, Cluster: c.Cluster, Checker: u.Checker,
		Agents: u.agent.Hosts(), Restarting: u.restarting, Prometheus: patchjob.Firing, PrometheusUptime: patchjob.SourceUptime,
		PrometheusReach: patchjob.ExamineQuery, PrometheusBacking: patchjob.SurveyBacking, Peers: c.Cluster, Log: c.Log}
	local.Handle(c.Cluster, patchjob.PathAlertTest, u.Hosts.AnswerAlertTest)
	u.Notifier.Hosts = u.Hosts
	u.Verifier = &control.Verifier{VerifyConfig: control.VerifyConfig{Cluster: c.Cluster, Records: c.Store, Canary: u.canary, Comparer: u.comparer,
		Services: u.agent.Services, Hosts: u.agent.Services}}
	u.Absence = &control.StopJudge{Records: c.Store, Cluster: c.Cluster, Services: u.agent.Services}
	c.Cluster.Handle(control.PathStanding, u.answerStanding)
	c.Cluster.Handle(notify.PathTest, u.Notifier.AnswerTest)
	return u
}

// openExecutables creates the components that fetch, test and swap binaries.
func (u *Upgrader) openExecutables() {
	c := u.Config
	releases := self.NewReleases(self.CatchupConfig{Ledger: ledger.Ledger{Records: c.Store, Proposer: c.Cluster}, Peers: c.Cluster, Self: c.Self, Trust: u.Keys.Now,
		DataDir: c.DataDir, Package: u.pkg, Extract: c.Own.Extract})
	u.trials = self.NewTrialRunner(self.TrialConfig{Records: c.Store, DataDir: c.DataDir, Self: c.Self, Argv: c.Launch.Argv,
		Tried: func(r binary.SelfCheckReport) error { return c.Own.Records().Tried(r) }, // the watcher uses the report to judge the new binary's start
		Busy:  u.loop.Busy, Log: c.Log})
	u.candidate = self.NewExaminer(self.CandidateConfig{Self: c.Self, DataDir: c.DataDir, Own: c.Own, Trials: u.trials, Cluster: c.Cluster,
		Package: u.pkg, Vouch: u.Keys.Vouch, Fetch: releases.Fetch})
	u.canary = self.NewCanary(self.CanaryConfig{Self: c.Self, Cluster: c.Cluster, Records: c.Store, Trials: u.trials, Kept: c.Own.Kept, Shapes: c.Shapes})
	exchange := self.Exchange{Process: c.Process, Own: c.Own, Watcher: c.Pulse, Launch: c.Launch,
		Member: c.Self.ID, DataDir: c.DataDir, PendingEdits: c.PendingEdits, Log: c.Log}
	u.holder = self.NewTurn(self.TurnConfig{Exchange: exchange, Self: c.Self, Cluster: c.Cluster, Hooks: u.hooks,
		Extract: u.candidate.Extract, Vouched: u.Keys.Check, KeptReads: u.canary.KeptReads})
	u.follower = &self.Follower{Store: c.Store, Releases: releases, Exchange: exchange, SkipWithOthers: c.Cluster.SkipWithOthers, TryExecutable: u.candidate.TryExecutable,
		CheckSettings: exchange.CheckSettings,
		Busy:          func() { u.loop.Busy(u.trials.Limit() + stage.AttestLimit) }, Log: c.Log}
}

// openDuties creates the components behind the loop's duties.
func (u *Upgrader) openDuties() {
	c := u.Config
	u.cleaner = NewCleaner(CleanupConfig{Self: c.Self, Own: c.Own, Store: c.Store, Cluster: c.Cluster, Process: c.Process,
		Others:    []Chore{u.Uploads.Sweep, u.follower.Releases.KeepRunning, u.candidate.KeepCopy, u.root.Keep},
		Receiving: u.Uploads.Holds, Package: u.pkg, Busy: u.loop.Busy, Log: c.Log})
	u.attester = stage.NewAttester(stage.AttestConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Trust: u.Keys.Now,
		Admitted: u.Uploads.Holds, Room: u.spaceRefusals, Limits: c.Limits, Unpack: u.unpack, Busy: u.loop.Busy, Log: c.Log})
	u.starter = control.NewStarter(control.AutostartConfig{Cluster: c.Cluster, Busy: u.loop.Busy, Now: time.Now,
		Obstacles: func(ctx context.Context, p ledger.Picture, o control.StartRequest) (model.Options, []model.Finding, error) {
			return u.Checker.Obstacles(ctx, p, o, control.Quickly)
		}})
	u.driver = drive.New(drive.Config{Self: c.Self, Cluster: c.Cluster, Applied: c.Store.Applied, Daemon: daemonSubject{u}, Services: u.agent.Executor,
		Apart: u.comparer.Apart, InContact: c.InContact,
		Near: u.holder.Exchange.Near, Busy: u.loop.Busy, Now: time.Now, Log: c.Log})
}

// Stalled reports whether the main loop hangs. The member may still serve requests, but cannot take
// part in an upgrade. It is safe for concurrent use.
func (u *Upgrader) Stalled() bool { return u.loop.Stalled() }
