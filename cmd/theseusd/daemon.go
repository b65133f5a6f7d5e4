package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/api"
	"github.com/theseusd/theseus/cluster"
	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/logtail"
	"github.com/theseusd/theseus/upgrader"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/receipt"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// Names of the descriptors inherited across an exec; see upgrader/self/binary.
const (
	inheritAPI  = "api"
	inheritRaft = "raft"
	inheritLock = "lock"
	inheritExe  = "exe"   // the executable that ran before the exec
	inheritLeft = "left-" // followed by a number; each is a connection that has not been read yet
)

// daemon holds the components of a serving process, lowest layer first.
type daemon struct {
	conf      config.Config
	inherited *binary.Inheritance
	manager   *serviceManager
	heartbeat *binary.Heartbeat
	log       *slog.Logger
	level     *slog.LevelVar // the current log level
	stderr    *logQueue      // the log's output
	tail      *logtail.Tail  // the newest log lines
	hangups   <-chan os.Signal
	ending    <-chan struct{} // closed when this process is asked to stop
	unnotify  func() bool     // cancels the stop notice to the watcher

	lockFile     *os.File
	apiListener  net.Listener
	raftListener net.Listener
	left         []net.Conn // unread connections to pass across the exec
	keys         *pki.Keys
	cert         *apiCertificate
	api          *api.API
	server       *graceful.Server
	spans        *trace.Exporter // nil without a collector
	traces       *trace.Recorder // nil without a collector
	served       chan error      // how serving ended

	continues  bool     // this process takes over a running member, after an exec or within an attempt
	overridden bool     // conf differs from the settings, because an edit could not be applied
	nameIssues []string // why --name was not applied
	deb        ownDebWatch

	trusted  staging.Trust
	own      *binary.Own
	self     model.Member
	store    *store.Store
	node     *cluster.Node
	upgrader *upgrader.Upgrader
	jobs     *jobs.Runner
}

// lock locks the data directory, unless the lock was inherited across an exec.
func (d *daemon) lock() (err error) {
	if d.lockFile != nil {
		return nil
	}
	if err := os.MkdirAll(d.conf.DataDir, 0o700); err != nil {
		return fmt.Errorf("create the data directory: %w", err)
	}
	d.lockFile, err = binary.LockDataDir(d.conf.DataDir)
	return err
}

// open opens all components. The API listens and holds requests before the store is open, because clients are
// already waiting after a swap.
func (d *daemon) open(ctx context.Context) error {
	if !d.inherited.Again {
		if err := d.firstStart(); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{
		d.openListeners, d.saveLog, d.setAside, d.resync, d.skipEntry, d.keepOldData, d.openTraces, d.openStore, d.recordPredecessor,
		d.checkBinaryVersion, d.openCluster, d.raiseOldData, d.claim, d.openUpgrader, d.openJobs,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	u := d.upgrader
	d.api.SetReady(api.Deps{
		Self: d.self, Store: d.store, Keys: u.Keys, Tail: d.tail, DataDir: d.conf.DataDir, ServiceRoot: d.conf.ServiceRoot,
		Contained: os.Getpid() == 1, MetricsPublic: d.conf.MetricsPublic,
		Process: d, Cluster: d.node, Upgrader: u, Status: u.Status, Control: u.Control, Uploads: u.Uploads,
		Checker: u.Checker, Verifier: u.Verifier, Absence: u.Absence, Restarts: restarts{u, d.jobs}, Hosts: u.Hosts,
		Backups: u.Backups, Jobs: d.jobs, Migrations: u.Migrations, Notifier: u.Notifier,
	})
	d.rewatch()
	return d.inherited.Close()
}

// firstStart is the part of startup that a re-executed process skips, because that process already has a
// watcher. If an attempt is open, firstStart starts the watcher before later steps can fail.
func (d *daemon) firstStart() error {
	if err := d.openBinary(); err != nil {
		return err
	}
	if err := d.own.Expelled(); err != nil {
		return err
	}
	d.rewatch()
	return nil
}

// rewatch starts the previous binary as the watcher of an open attempt. If that binary is missing or damaged,
// the member serves anyway.
func (d *daemon) rewatch() {
	if err := binary.ResumeWatcher(d.own.Path); err != nil {
		d.log.Error("could not resume the watcher; the new binary starts unwatched", "error", err)
	}
}

// setAside moves this member's data away if it is to join another cluster.
func (d *daemon) setAside(context.Context) error {
	if d.continues {
		return nil
	}
	return datadir.SetAside(d.conf.DataDir, pki.Invitation{URL: d.conf.Join, Token: d.conf.JoinToken}, d.log)
}

// resync sets this member's records aside if the member has to copy them again from the other members.
func (d *daemon) resync(context.Context) error { return datadir.Resync(d.conf.DataDir, d.log) }

// skipEntry skips a log entry that no member can apply, if an operator or the other members requested it.
func (d *daemon) skipEntry(context.Context) error { return cluster.SkipEntry(d.conf.DataDir, d.log) }

// claim records that the binary belongs to this member. It runs once the member exists.
func (d *daemon) claim(context.Context) error {
	if err := d.own.Claim(d.conf.DataDir); err != nil {
		d.log.Warn("this member cannot be upgraded", "error", err)
	}
	return nil
}

// openStore opens the store, concurrently with the API's startup and, after a re-execution, with the
// inspection of the binary.
func (d *daemon) openStore(context.Context) error {
	var g errgroup.Group
	g.Go(d.openAPI)
	if d.own == nil {
		g.Go(d.openBinary)
	}
	g.Go(func() (err error) {
		d.store, err = store.Open(d.conf.DataDir, store.Options{Log: d.log})
		return err
	})
	return g.Wait()
}

func (d *daemon) openBinary() (err error) {
	if d.inherited.Again {
		d.own, err = binary.Arrived()
	} else {
		d.own, err = binary.Locate()
	}
	if err != nil {
		return err
	}
	d.heartbeat.Runs(d.own.Image)
	d.own.Supervised = d.conf.Supervised || d.conf.Restart == config.RestartExit
	if d.conf.CLIPath != "" {
		d.own.CLI = binary.NewCLI(d.conf.CLIPath)
	}
	return nil
}

// recordPredecessor tells binary.Own which file ran before the exec, if this process inherited that file.
func (d *daemon) recordPredecessor(context.Context) error {
	before := d.inherited.File(inheritExe)
	if before == nil {
		return nil
	}
	d.own.Succeeds(before)
	return before.Close()
}

func (d *daemon) openAPI() (err error) {
	if d.keys, err = pki.OpenKeys(d.conf.DataDir); err != nil {
		return err
	}
	d.api = api.New(d.log)
	d.api.Trace(d.traces)
	if err := d.api.AllowOrigins(d.conf.CORSOrigins); err != nil {
		return err
	}
	left, err := d.inherited.Conns(inheritLeft)
	if err != nil {
		d.log.Warn("could not take over idle connections", "error", err)
	}
	d.cert.Cluster = d.keys.ServerCertificate
	conf := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: d.cert.Choose}
	if d.server, err = graceful.NewServer(d.apiListener, left, conf, proxied{d.api, d.conf.Proxies}, d.log); err != nil {
		return err
	}
	d.served = make(chan error, 1)
	go func() { d.served <- d.server.Serve() }()
	return nil
}

func (d *daemon) openCluster(ctx context.Context) error {
	id, err := datadir.LoadIdentity(d.conf.DataDir)
	if err != nil {
		return err
	}
	d.keepAddress(id.ID)
	d.keepName(id.ID)
	d.self = model.Member{
		ID: id.ID, Incarnation: id.Incarnation, Name: d.conf.Name, Version: version, Image: d.own.Image,
		Platform: platform(), Boot: bootID(), PID: os.Getpid(), Observer: d.conf.Observer,
		API:  "https://" + d.conf.Address(d.apiListener),
		Raft: d.conf.Address(d.raftListener),
	}
	c := cluster.Config{
		Store: d.store, Keys: d.keys, Dir: d.conf.DataDir, Self: d.self, Hosts: d.conf.Hosts(d.apiListener),
		Listener: d.raftListener, LeaderHint: d.inherited.Leader, MayJoin: checkJoinerVersion, MaxVoters: d.conf.MaxVoters, Traces: d.traces, Log: d.log,
	}
	if err := d.configureBootstrap(&c); err != nil {
		return err
	}
	if c.Join != nil || datadir.Joining(d.conf.DataDir) {
		d.api.Awaits(cluster.Unjoined)
	}
	if d.node, err = cluster.Open(ctx, c); err == nil && c.Init != nil {
		logFirstAdmin(d.conf.DataDir, d.log)
	}
	return err
}

// configureBootstrap configures how a member without state starts: by joining, or as a cluster of one.
func (d *daemon) configureBootstrap(c *cluster.Config) error {
	fresh, err := consensus.Fresh(d.store)
	if err != nil {
		return err
	}
	if datadir.Joining(d.conf.DataDir) {
		return nil
	}
	if !fresh {
		if d.inherited.Again {
			return nil
		}
		return warnJoinIgnored(d.conf, d.store, d.log)
	}
	if d.inherited.Again {
		return stateLost(d.conf.DataDir)
	}
	if d.conf.Join != "" {
		c.Join = &pki.Invitation{URL: d.conf.Join, Token: d.conf.JoinToken}
		return nil
	}
	if err := checkBootstrap(d.conf); err != nil { // an earlier start may have been cut short
		return err
	}
	admin, err := firstAdmin(d.conf.DataDir)
	if err != nil {
		return err
	}
	c.Init = &fsm.ClusterInit{Cluster: model.Cluster{ID: datadir.NewUUID(), Version: version, Level: fsm.Level}, Admin: admin}
	return nil
}

func bootID() string {
	var b [8]byte
	rand.Read(b[:]) // never fails, says crypto/rand
	return hex.EncodeToString(b[:])
}

func (d *daemon) openUpgrader(context.Context) error {
	start, err := binary.CurrentInvocation()
	if err != nil {
		return err
	}
	start.Open = map[string]syscall.Conn{inheritAPI: d.apiListener.(syscall.Conn)}
	d.upgrader = upgrader.New(upgrader.Config{
		Store: d.store, Cluster: d.node, Process: d, Own: d.own, Trust: d.trusted, Limits: archivefile.DefaultLimits(),
		Self: d.self, Launch: start, DataDir: d.conf.DataDir, Pulse: mainLoop{d.manager, d.heartbeat}, Shapes: d.api.Shapes, Traces: d.traces, Log: d.log,
		ServiceRoot: d.conf.ServiceRoot, Hooks: self.HookPaths{Drain: d.conf.DrainHook, Post: d.conf.PostHook},
		Connect: receipt.Connector(d.keys.Client),
		Access:  migrate.Access{Endpoint: "https://" + localAddress(d.apiListener.Addr().String()), CACert: d.keys.CAFile(), Hidden: d.cert.Secrets()},
	})
	return nil
}

// Issues returns this process's warnings, except those about its binary.
func (d *daemon) Issues() []string {
	return slices.Concat(d.nameIssues, d.unappliedEdits(), d.stderr.Issues(), d.node.Issues(),
		d.cert.Issues(time.Now()), d.deb.Issues())
}

func (d *daemon) openJobs(context.Context) error {
	u := d.upgrader
	if err := u.Migrations.Clean(); err != nil {
		return err
	}
	actions := map[string]jobs.Action{control.VerifyAction: u.Verifier.Job, backup.Action: u.Backups.Job, fsm.ConvertAction: u.Daemon.Converter.Job}
	actions[model.RestartAction] = d.restartJob
	d.jobs = jobs.New(jobs.Config{Node: u.Node, Actions: actions,
		Migrate: u.Migrations.Migrate, Carried: u.Migrations.Carried})
	return nil
}

// close closes the open components in reverse order. It is safe on a partly opened daemon.
func (d *daemon) close() error {
	var errs []error
	if d.server != nil {
		ctx, cancel := context.WithTimeout(context.Background(), parkLimit)
		defer cancel()
		errs = append(errs, d.server.Shutdown(ctx))
	}
	if d.node != nil {
		errs = append(errs, d.node.Close())
	}
	if d.store != nil {
		errs = append(errs, d.store.Close())
	}
	if err := datadir.EndAside(d.conf.DataDir, d.log); err != nil {
		d.log.Error("could not restore the data from before the join", "error", err)
	}
	for _, l := range []net.Listener{d.apiListener, d.raftListener} {
		if l != nil {
			l.Close() // already closed by its server, or never used
		}
	}
	return errors.Join(append(errs, d.lockFile.Close())...)
}

const (
	stopDrain    = 2 * time.Second
	stopTransfer = 5 * time.Second
)

// stop shuts down cleanly: it asks clients to reconnect elsewhere, transfers leadership, and tells the
// watcher that this is not a crash.
func (d *daemon) stop() error {
	d.manager.Say("STOPPING=1", "STATUS=stopping")
	d.notifyStopping()
	d.server.LameDuck()
	ctx, cancel := context.WithTimeout(context.Background(), stopDrain)
	defer cancel()
	if err := d.server.Quiet(ctx); err != nil {
		d.log.Debug("drain", "error", err)
	}
	if leader, _ := d.node.Leader(); leader == d.self.ID && len(d.node.Voters()) > 1 {
		ctx, cancel := context.WithTimeout(context.Background(), stopTransfer)
		defer cancel()
		if err := d.node.HandOver(ctx, ""); err != nil {
			d.log.Warn("could not transfer leadership", "error", err)
		}
	}
	d.sendSpans()
	d.log.Info("stopped")
	return nil
}
