package upgrader

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"io"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/internal/member/trace"
	"github.com/theseusd/theseus/internal/runview"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/absence"
	"github.com/theseusd/theseus/upgrader/admission"
	"github.com/theseusd/theseus/upgrader/attest"
	"github.com/theseusd/theseus/upgrader/autostart"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/binary"
	"github.com/theseusd/theseus/upgrader/binary/launch"
	"github.com/theseusd/theseus/upgrader/binary/selfcheck"
	"github.com/theseusd/theseus/upgrader/canary"
	"github.com/theseusd/theseus/upgrader/candidate"
	"github.com/theseusd/theseus/upgrader/catchup"
	"github.com/theseusd/theseus/upgrader/cleanup"
	"github.com/theseusd/theseus/upgrader/compare"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/convert"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/health"
	"github.com/theseusd/theseus/upgrader/hook"
	"github.com/theseusd/theseus/upgrader/impact"
	"github.com/theseusd/theseus/upgrader/internal/agent"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/hosts"
	"github.com/theseusd/theseus/upgrader/internal/hosts/promquery"
	"github.com/theseusd/theseus/upgrader/internal/restart"
	"github.com/theseusd/theseus/upgrader/internal/rootwatch"
	"github.com/theseusd/theseus/upgrader/internal/services"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/notify"
	"github.com/theseusd/theseus/upgrader/notify/post"
	"github.com/theseusd/theseus/upgrader/readiness"
	"github.com/theseusd/theseus/upgrader/receipt"
	"github.com/theseusd/theseus/upgrader/start"
	"github.com/theseusd/theseus/upgrader/status"
	"github.com/theseusd/theseus/upgrader/timeline"
	"github.com/theseusd/theseus/upgrader/trial"
	"github.com/theseusd/theseus/upgrader/trust"
	"github.com/theseusd/theseus/upgrader/turn"
	"github.com/theseusd/theseus/upgrader/upload"
	"github.com/theseusd/theseus/upgrader/verify"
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
	health.Listener
	turn.Watcher
}

// Config holds an Upgrader's dependencies.
type Config struct {
	Store   *store.Store
	Cluster Cluster
	Process turn.Process
	Own     *binary.Own   // this member's binary on disk
	Trust   staging.Trust // the signing keys configured on this host
	Limits  archivefile.Limits
	Self    model.Member      // this member's identity and version
	Launch  launch.Invocation // how the watcher restarts the daemon
	DataDir string
	Pulse   Pulse // optional
	Hooks   hook.HookPaths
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
	Keys       *trust.Keys
	Backups    *backup.Keeper
	Uploads    *upload.Receiver
	Status     *status.Status
	Control    *control.Service
	Checker    *readiness.Checker
	Verifier   *verify.Verifier
	Absence    *absence.StopJudge
	Migrations *migrate.Runner
	Conversion *convert.Converter
	Notifier   *notify.Sender
	Restarts   *restart.Restarter
	Hosts      *hosts.Service

	loop   *health.LoopClock
	health *health.Health

	// The following fields are used by the main loop; see duties.
	cleaner  *cleanup.Cleaner
	attester *attest.Attester
	starter  *autostart.Starter
	hooks    *hook.Hooks
	driver   *drive.Driver
	follower *catchup.Follower
	troubles *troubles

	agent     *agent.Agent
	migrator  *services.Migrator
	pruner    *services.Pruner
	keeper    *services.Keeper
	keyRelay  *services.KeyRelay
	root      *rootwatch.RootWatcher
	trials    *trial.TrialRunner
	candidate *candidate.Examiner
	holder    *turn.Turn
	canary    *canary.Canary
	comparer  *compare.Comparer
	prober    *impact.Prober
	receipts  *receipt.Maker
	timeline  timeline.Timeline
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
	u := &Upgrader{Config: c, Backups: backups, loop: health.NewLoopClock(c.Pulse), troubles: newTroubles(c.Log),
		timeline: timeline.Timeline{Self: c.Self.ID, Recorder: c.Traces}}
	u.hooks = hook.NewHooks(hook.HookConfig{HookPaths: c.Hooks, Records: c.Store, Cluster: c.Cluster, Self: c.Self, DataDir: c.DataDir,
		Rest: jobs.Backoff, Busy: u.loop.Busy, Log: c.Log})
	u.health = health.NewHealth(health.HealthConfig{Self: c.Self, Store: c.Store, Cluster: c.Cluster, Loop: u.loop, Posted: u.hooks.Posted})
	u.comparer = compare.NewComparer(compare.CompareConfig{Self: c.Self, Records: c.Store, Service: c.Store, Cluster: c.Cluster, Look: u.lookAtDaemon, Log: c.Log})
	u.prober = impact.NewProber(impact.ImpactConfig{Self: c.Self, Cluster: c.Cluster, Connect: c.Connect, Capabilities: u.capabilities, Log: c.Log})
	u.receipts = receipt.New(receipt.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Log: c.Log})
	u.Notifier = notify.New(notify.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Poster: post.NewPoster(), Log: c.Log})
	u.Status = status.NewStatus(status.StatusConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Comparer: u.comparer, Notifications: notify.Issues,
		Actions:    func(p ledger.Picture) []runview.Action { return u.Control.Actions(p) },
		Companions: func(p ledger.Picture) []string { return u.agent.Services.Companions(p) },
		Calls:      func(now time.Time) ([]model.OperatorCall, error) { return u.Hosts.Calls(now) },
		Host:       func() *model.HostStatus { return u.agent.Inventory.HostStatus() },
		Instances:  func() ([]model.Instance, bool) { return u.agent.Monitor.Instances() }})
	u.Migrations = migrate.New(migrate.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, DataDir: c.DataDir, Access: c.Access,
		Package: u.pkg, Busy: u.loop.Busy, Log: c.Log})
	u.Conversion = convert.NewConverter(convert.ConvertConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster})
	u.Keys = trust.NewKeys(trust.TrustConfig{Own: c.Trust, Records: c.Store, Package: u.pkg})
	u.openExecutables()
	u.openServices()
	u.Restarts = restart.NewRestarter(restart.RestartConfig{Self: c.Self, Records: restartable{u}, Cluster: c.Cluster, Daemon: restartable{u}, Log: c.Log})
	u.Checker = readiness.NewChecker(u.readiness())
	admitted := admission.NewAdmission(admission.AdmissionConfig{Records: c.Store, Members: u.Checker, Trust: u.Keys.Now, Limits: c.Limits})
	u.Uploads = upload.NewReceiver(upload.UploadConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Peers: c.Cluster, Limit: c.Limits.Size,
		Admit: admitted.Admit, Arriving: admitted.Arriving, Room: u.spaceRefusals, Completed: admitted.Completed, Log: c.Log})
	u.openDuties()
	u.Control = control.New(control.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Checker: u.Checker, Data: u.Migrations, Uploads: u.Uploads,
		Deleted: u.cleaner.Dropped, Unwell: u.agent.Services.Unwell, Ping: c.Cluster.Ping, Started: u.agent.Services.Started})
	u.Hosts = &hosts.Service{Records: c.Store, Cluster: c.Cluster, Checker: u.Checker,
		Agents: u.agent.Hosts(), Restarting: u.restarting, Prometheus: promquery.Firing, PrometheusUptime: promquery.SourceUptime,
		PrometheusReach: promquery.ExamineQuery, PrometheusBacking: promquery.SurveyBacking, Peers: c.Cluster, Log: c.Log}
	local.Handle(c.Cluster, hosts.PathAlertTest, u.Hosts.AnswerAlertTest)
	u.Notifier.Hosts = u.Hosts
	u.Verifier = &verify.Verifier{VerifyConfig: verify.VerifyConfig{Cluster: c.Cluster, Records: c.Store, Canary: u.canary, Comparer: u.comparer,
		Services: u.agent.Services, Hosts: u.agent.Services}}
	u.Absence = &absence.StopJudge{Records: c.Store, Cluster: c.Cluster, Services: u.agent.Services}
	c.Cluster.Handle(verify.PathStanding, u.answerStanding)
	c.Cluster.Handle(notify.PathTest, u.Notifier.AnswerTest)
	return u
}

// openExecutables creates the components that fetch, test and swap binaries.
func (u *Upgrader) openExecutables() {
	c := u.Config
	releases := catchup.NewReleases(catchup.CatchupConfig{Ledger: ledger.Ledger{Records: c.Store, Proposer: c.Cluster}, Peers: c.Cluster, Self: c.Self, Trust: u.Keys.Now,
		DataDir: c.DataDir, Package: u.pkg, Extract: c.Own.Extract})
	u.trials = trial.NewTrialRunner(trial.TrialConfig{Records: c.Store, DataDir: c.DataDir, Self: c.Self, Argv: c.Launch.Argv,
		Tried: func(r selfcheck.SelfCheckReport) error { return c.Own.Records().Tried(r) }, // the watcher uses the report to judge the new binary's start
		Busy:  u.loop.Busy, Log: c.Log})
	u.candidate = candidate.NewExaminer(candidate.CandidateConfig{Self: c.Self, DataDir: c.DataDir, Own: c.Own, Trials: u.trials, Cluster: c.Cluster,
		Package: u.pkg, Vouch: u.Keys.Vouch, Fetch: releases.Fetch})
	u.canary = canary.NewCanary(canary.CanaryConfig{Self: c.Self, Cluster: c.Cluster, Records: c.Store, Trials: u.trials, Kept: c.Own.Kept, Shapes: c.Shapes})
	exchange := turn.Exchange{Process: c.Process, Own: c.Own, Watcher: c.Pulse, Launch: c.Launch,
		Member: c.Self.ID, DataDir: c.DataDir, PendingEdits: c.PendingEdits, Log: c.Log}
	u.holder = turn.NewTurn(turn.TurnConfig{Exchange: exchange, Self: c.Self, Cluster: c.Cluster, Hooks: u.hooks,
		Extract: u.candidate.Extract, Vouched: u.Keys.Check, KeptReads: u.canary.KeptReads})
	u.follower = &catchup.Follower{Store: c.Store, Releases: releases, Exchange: exchange, SkipWithOthers: c.Cluster.SkipWithOthers, TryExecutable: u.candidate.TryExecutable,
		CheckSettings: exchange.CheckSettings,
		Busy:          func() { u.loop.Busy(u.trials.Limit() + attest.AttestLimit) }, Log: c.Log}
}

// openDuties creates the components behind the loop's duties.
func (u *Upgrader) openDuties() {
	c := u.Config
	u.cleaner = cleanup.NewCleaner(cleanup.CleanupConfig{Self: c.Self, Own: c.Own, Store: c.Store, Cluster: c.Cluster, Process: c.Process,
		Others:    []cleanup.Chore{u.Uploads.Sweep, u.follower.Releases.KeepRunning, u.candidate.KeepCopy, u.root.Keep},
		Receiving: u.Uploads.Holds, Package: u.pkg, Busy: u.loop.Busy, Log: c.Log})
	u.attester = attest.NewAttester(attest.AttestConfig{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Trust: u.Keys.Now,
		Admitted: u.Uploads.Holds, Room: u.spaceRefusals, Limits: c.Limits, Unpack: u.unpack, Busy: u.loop.Busy, Log: c.Log})
	u.starter = autostart.NewStarter(autostart.AutostartConfig{Cluster: c.Cluster, Busy: u.loop.Busy, Now: time.Now,
		Obstacles: func(ctx context.Context, p ledger.Picture, o start.StartRequest) (model.Options, []model.Finding, error) {
			return u.Checker.Obstacles(ctx, p, o, readiness.Quickly)
		}})
	u.driver = drive.New(drive.Config{Self: c.Self, Cluster: c.Cluster, Applied: c.Store.Applied, Daemon: daemonSubject{u}, Services: u.agent.Executor,
		Apart: u.comparer.Apart, InContact: c.InContact,
		Near: u.holder.Exchange.Near, Busy: u.loop.Busy, Now: time.Now, Log: c.Log})
}

// Stalled reports whether the main loop hangs. The member may still serve requests, but cannot take
// part in an upgrade. It is safe for concurrent use.
func (u *Upgrader) Stalled() bool { return u.loop.Stalled() }
