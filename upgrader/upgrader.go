package upgrader

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"io"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/internal/service/agent"
	"github.com/theseusd/theseus/internal/trace"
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
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/notify"
	"github.com/theseusd/theseus/upgrader/notify/post"
	"github.com/theseusd/theseus/upgrader/readiness"
	"github.com/theseusd/theseus/upgrader/receipt"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/start"
	"github.com/theseusd/theseus/upgrader/status"
	"github.com/theseusd/theseus/upgrader/timeline"
	"github.com/theseusd/theseus/upgrader/trial"
	"github.com/theseusd/theseus/upgrader/trust"
	"github.com/theseusd/theseus/upgrader/turn"
	"github.com/theseusd/theseus/upgrader/upload"
	"github.com/theseusd/theseus/upgrader/verify"
)

// Cluster is what the upgrader asks of the member's place in the cluster. Every
// call may be made again.
type Cluster interface {
	// Propose commits a command and returns when it is applied here. The same
	// command, proposed again, is answered again and not applied again.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// Note puts a line into the audit trail for what a person has done without a command.
	Note(ctx context.Context, class model.AuditClass, what string) error
	// ProposeChunk commits a piece of an archive.
	ProposeChunk(ctx context.Context, c fsm.Chunk) error
	// ReadIndex returns when the local store is as new as the cluster was at the call.
	ReadIndex(ctx context.Context) error

	Leading() bool
	Leadership() <-chan struct{}
	HandOver(ctx context.Context, to string) error
	Voters() []string
	// Unable are the members that cannot do their part in the cluster, by id, with
	// the reason and what to do.
	Unable() map[string]string
	// NoLeader is why this member knows no leader, with what to do; "" is that it knows one.
	NoLeader() string
	// SkipWithOthers has the next start of this member skip the entry at which its store has
	// stopped, if a majority of the others has.
	SkipWithOthers(ctx context.Context) (bool, error)
	// Ping asks a member whether it is there.
	Ping(ctx context.Context, member string) error

	// Purposed makes a key that the cluster's CA certifies for one purpose, a URI.
	Purposed(purpose string) (crypto.Signer, []*x509.Certificate, error)
	// Compact drops the log but for its last entries, and with it the stubs of archives.
	Compact(ctx context.Context, trailing uint64) error
	// Call asks another member, or this one, over the member-to-member port.
	Call(ctx context.Context, member, path string, in, out any) error
	// Handle answers such calls.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
	// Fetch asks another member for size bytes; the caller closes the body.
	Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error)
	// HandleStream answers such fetches.
	HandleStream(path string, answer func(context.Context, json.RawMessage) (io.ReadCloser, int64, error))
}

// Pulse is who listens to the loop.
type Pulse interface {
	health.Listener
	turn.Watcher
}

// Config is what an Upgrader is made of.
type Config struct {
	Store   *store.Store
	Cluster Cluster
	Process turn.Process
	Own     *binary.Own   // this member's executable on disk
	Trust   staging.Trust // who may sign packages, as the machine says
	Limits  archivefile.Limits
	Self    model.Member // what this member reports of itself
	Launch  launch.Start // how to start the daemon again, for the watcher
	DataDir string
	Pulse   Pulse // nil: nobody listens
	Hooks   hook.Paths
	// ServiceRoot stands before every path of an adopted service; "" is none.
	ServiceRoot string
	// Access is how migrations speak to this member's API.
	Access migrate.Access
	// Troubles are what people should know of the process beside its binary; nil: nothing.
	Troubles func() []string

	// Connect has the API of a member answer a request on a new connection.
	Connect func(ctx context.Context, m model.Member) error
	// Shapes are the types of what this version's API answers; nil: not told.
	Shapes func(context.Context) (map[string]string, error)
	// Traces takes the spans of upgrades; nil: nothing is recorded.
	Traces *trace.Recorder
	Log    *slog.Logger
}

// Upgrader runs one member's part in upgrades.
type Upgrader struct {
	Config

	// What the daemon asks for its API and its jobs.
	Keys       *trust.Keys
	Backups    *backup.Keeper
	Uploads    *upload.Receiver
	Status     *status.Reader
	Control    *control.Service
	Checker    *readiness.Checker
	Verifier   *verify.Verifier
	Absence    *absence.Judge
	Migrations *migrate.Runner
	Conversion *convert.Converter
	Notifier   *notify.Sender

	loop   *health.Loop
	health *health.Member

	// What the loop calls, see duties.
	cleaner  *cleanup.Cleaner
	attester *attest.Attester
	starter  *autostart.Starter
	hooks    *hook.Runner
	driver   *drive.Driver
	follower *catchup.Follower
	troubles *troubles

	agent     *agent.Agent
	trials    *trial.Runner
	candidate *candidate.Examiner
	holder    *turn.Holder
	canary    *canary.Prover
	comparer  *compare.Comparer
	prober    *impact.Prober
	receipts  *receipt.Maker
	timeline  timeline.Timeline
}

// CompareRecords compares the members' records for as long as ctx lasts.
func (u *Upgrader) CompareRecords(ctx context.Context) error { return u.comparer.Run(ctx) }

// MakeReceipts has each upgrade get a receipt when it has ended, for as long as ctx lasts.
func (u *Upgrader) MakeReceipts(ctx context.Context) error { return u.receipts.Run(ctx) }

// SendNotifications has operators receive messages about upgrades, for as long as ctx lasts.
func (u *Upgrader) SendNotifications(ctx context.Context) error { return u.Notifier.Run(ctx) }

// ProbeOthers measures what upgrades do to clients for as long as ctx lasts.
func (u *Upgrader) ProbeOthers(ctx context.Context) error { return u.prober.Run(ctx) }

// New makes an Upgrader and registers what it answers to other members. Run it.
func New(c Config) *Upgrader {
	backups := backup.New(backup.Config{Records: c.Store, Cluster: c.Cluster, Peers: c.Cluster, Self: c.Self, DataDir: c.DataDir, Log: c.Log})
	u := &Upgrader{Config: c, Backups: backups, loop: health.NewLoop(c.Pulse), troubles: newTroubles(c.Log),
		timeline: timeline.Timeline{Self: c.Self.ID, Recorder: c.Traces}}
	u.hooks = hook.New(hook.Config{Paths: c.Hooks, Records: c.Store, Cluster: c.Cluster, Self: c.Self, DataDir: c.DataDir,
		Rest: jobs.Backoff, Busy: u.loop.Busy, Log: c.Log})
	u.health = health.New(health.Config{Self: c.Self, Store: c.Store, Cluster: c.Cluster, Loop: u.loop, Posted: u.hooks.Posted})
	u.comparer = compare.New(compare.Config{Self: c.Self, Records: c.Store, Service: c.Store, Cluster: c.Cluster, Look: u.lookAtDaemon, Log: c.Log})
	u.prober = impact.New(impact.Config{Self: c.Self, Cluster: c.Cluster, Connect: c.Connect, Capabilities: u.capabilities, Log: c.Log})
	u.receipts = receipt.New(receipt.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Log: c.Log})
	u.Notifier = notify.New(notify.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Poster: post.New(), Log: c.Log})
	u.Status = status.New(status.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Comparer: u.comparer, Notifications: notify.Issues,
		Actions:   func(p ledger.Picture) []report.Action { return u.Control.Actions(p) },
		Instances: func() ([]model.Instance, bool) { return u.agent.Instances() }})
	u.Migrations = migrate.New(migrate.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, DataDir: c.DataDir, Access: c.Access,
		Package: u.pkg, Busy: u.loop.Busy, Log: c.Log})
	u.Conversion = convert.New(convert.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster})
	u.Keys = trust.New(trust.Config{Own: c.Trust, Records: c.Store, Package: u.pkg})
	u.openExecutables()
	u.openServices()
	u.Checker = readiness.New(u.readiness())
	admitted := admission.New(admission.Config{Records: c.Store, Members: u.Checker, Trust: u.Keys.Now, Limits: c.Limits})
	u.Uploads = upload.New(upload.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Peers: c.Cluster, Limit: c.Limits.Size,
		Admit: admitted.Admit, Arriving: admitted.Arriving, Room: u.room, Completed: admitted.Completed, Log: c.Log})
	u.openDuties()
	u.Control = control.New(control.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Checker: u.Checker, Data: u.Migrations, Uploads: u.Uploads,
		Deleted: u.cleaner.Dropped})
	u.Verifier = &verify.Verifier{Config: verify.Config{Cluster: c.Cluster, Records: c.Store, Canary: u.canary, Comparer: u.comparer, Services: u.agent}}
	u.Absence = &absence.Judge{Records: c.Store, Cluster: c.Cluster, Services: u.agent}
	c.Cluster.Handle(verify.PathStanding, u.answerStanding)
	c.Cluster.Handle(notify.PathTest, u.Notifier.AnswerTest)
	return u
}

// openExecutables makes what deals with other executables than the one that runs.
func (u *Upgrader) openExecutables() {
	c := u.Config
	releases := catchup.New(catchup.Config{Ledger: ledger.Ledger{Records: c.Store, Proposer: c.Cluster}, Peers: c.Cluster, Self: c.Self, Trust: u.Keys.Now,
		DataDir: c.DataDir, Package: u.pkg, Extract: c.Own.Extract})
	u.trials = trial.New(trial.Config{Records: c.Store, DataDir: c.DataDir, Self: c.Self, Argv: c.Launch.Argv,
		Tried: func(r selfcheck.Report) error { return c.Own.Records().Tried(r) }, // the watcher of its start goes by that
		Busy:  u.loop.Busy, Log: c.Log})
	u.candidate = candidate.New(candidate.Config{Self: c.Self, DataDir: c.DataDir, Own: c.Own, Trials: u.trials, Cluster: c.Cluster,
		Package: u.pkg, Vouch: u.Keys.Vouch, Fetch: releases.Fetch})
	u.canary = canary.New(canary.Config{Self: c.Self, Cluster: c.Cluster, Records: c.Store, Trials: u.trials, Kept: c.Own.Kept, Shapes: c.Shapes})
	exchange := turn.Exchange{Process: c.Process, Own: c.Own, Watcher: c.Pulse, Launch: c.Launch, Member: c.Self.ID, DataDir: c.DataDir, Log: c.Log}
	u.holder = turn.New(turn.Config{Exchange: exchange, Self: c.Self, Cluster: c.Cluster, Hooks: u.hooks,
		Extract: u.candidate.Extract, Vouched: u.Keys.Check, KeptReads: u.canary.KeptReads})
	u.follower = &catchup.Follower{Store: c.Store, Releases: releases, Exchange: exchange, SkipWithOthers: c.Cluster.SkipWithOthers, TryExecutable: u.candidate.TryExecutable,
		Busy: func() { u.loop.Busy(u.trials.Limit() + attest.Limit) }, Log: c.Log}
}

// openDuties makes what the loop calls.
func (u *Upgrader) openDuties() {
	c := u.Config
	u.cleaner = cleanup.New(cleanup.Config{Self: c.Self, Own: c.Own, Store: c.Store, Cluster: c.Cluster, Process: c.Process,
		Others: []cleanup.Chore{u.Uploads.Sweep, u.follower.Releases.KeepRunning, u.candidate.KeepCopy}, Receiving: u.Uploads.Holds,
		Package: u.pkg, Busy: u.loop.Busy, Log: c.Log})
	u.attester = attest.New(attest.Config{Self: c.Self, Records: c.Store, Cluster: c.Cluster, Trust: u.Keys.Now,
		Room: u.room, Limits: c.Limits, Unpack: u.unpack, Busy: u.loop.Busy, Log: c.Log})
	u.starter = autostart.New(autostart.Config{Cluster: c.Cluster, Busy: u.loop.Busy, Now: time.Now,
		Obstacles: func(ctx context.Context, p ledger.Picture, o start.Request) (model.Options, []model.Finding, error) {
			return u.Checker.Obstacles(ctx, p, o, readiness.Quickly)
		}})
	u.driver = drive.New(drive.Config{Self: c.Self, Cluster: c.Cluster, Applied: c.Store.Applied, Daemon: daemonSubject{u}, Services: u.agent, Apart: u.comparer.Apart,
		Near: u.holder.Exchange.Near, Busy: u.loop.Busy, Now: time.Now, Log: c.Log})
}

// Stalled reports whether the main loop hangs. The member may serve all the same, but takes
// no part in an upgrade. It may be called at any time.
func (u *Upgrader) Stalled() bool { return u.loop.Stalled() }
