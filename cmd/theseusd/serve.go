package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/logtail"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/notify"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// serve runs the member until ctx is done or a component fails. It closes in reverse order of opening: the
// API first, so that no request finds a closed store, then the upgrader, Raft, the store and the data
// directory's lock.
func serve(ctx context.Context, c config.Config, stderr *logQueue, hangups <-chan os.Signal) (err error) {
	var spare []byte
	if !c.Observer {
		spare = make([]byte, heapBallast) // avoid garbage collection during startup, when clients may already be waiting
	}
	defer func() { runtime.KeepAlive(spare) }()
	level := new(slog.LevelVar)
	if err := c.SetLevel(level); err != nil {
		return err
	}
	stderr.Notice(c.LogHandler(os.Stderr, level))
	tail := logtail.New(c.LogHandler(stderr, level))
	log := slog.New(tail)
	inherited, err := binary.Inherited()
	if err != nil {
		return fmt.Errorf("take over from the previous binary: %w", err)
	}
	if inherited.Again {
		crash.Arrived("exec")
	}
	faultAtStart()
	d := &daemon{conf: c, inherited: inherited, log: log, deb: ownDebWatch{Root: c.ServiceRoot, Log: log}, manager: newServiceManager(log),
		level: level, stderr: stderr, tail: tail, hangups: hangups, ending: ctx.Done()}
	go d.manager.KeepAlive(ctx)
	if d.heartbeat, err = binary.NewHeartbeat(log); err != nil {
		return err
	}
	d.heartbeat.Beat(binary.StageOpening, startLimit)
	go d.heartbeat.Run(ctx)
	d.manager.Say("STATUS=starting")
	d.lockFile = inherited.File(inheritLock)
	if err := d.keepDataDir(); err != nil {
		return err
	}
	if err := d.checkSettings(); err != nil {
		return err
	}
	if locked, err := lockOrYield(ctx, d.conf, log, d.lock); !locked {
		return err
	}
	defer func() { tail.End(err) }()
	defer d.close()
	d.notifyOnStop(ctx)
	if err := d.open(ctx); err != nil {
		if ctx.Err() != nil {
			log.Info("stopped during startup", "interrupted", err)
			d.notifyStopping()
			return nil
		}
		return err
	}
	if version == release.NoVersion {
		log.Warn("this build has no version, so it cannot be upgraded", "remedy", "install a release, use `go install` with a version, or build with `make build VERSION=X`")
	}
	log.Info("serving", "version", version, "image", d.self.Image, "name", d.self.Name,
		"api", d.self.API, "raft", d.self.Raft, "pid", os.Getpid(), "data-dir", d.conf.DataDir)
	d.manager.Ready("serving, version " + version)
	if !slices.Contains(d.node.Voters(), d.self.ID) {
		spare = nil
		shrinkHeap()
	}
	faultWhenServing()
	return d.run(ctx)
}

// heapBallast is the size of the GC ballast. A member's live heap is a few MiB, so Go would otherwise collect
// every few dozen writes. The ballast is never touched, but lets as much garbage gather. An observer drops it once
// it serves, because the host's memory belongs to its services.
const heapBallast = 24 << 20

// shrinkHeap halves the garbage that an observer keeps, unless GOGC is set, and frees the garbage of its startup.
func shrinkHeap() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50)
	}
	go debug.FreeOSMemory()
}

// run serves until ctx is done, then stops cleanly and notifies the watcher.
func (d *daemon) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return d.upgrader.Run(ctx) })
	g.Go(func() error { return d.own.KeepWatcher(ctx, d.log) })
	g.Go(func() error { return d.upgrader.CompareRecords(ctx) })
	g.Go(func() error { return d.upgrader.ProbeOthers(ctx) })
	g.Go(func() error { return d.upgrader.WatchServices(ctx) })
	g.Go(func() error { return d.upgrader.Hosts.RunSchedule(ctx) })
	g.Go(func() error { return d.upgrader.Hosts.WatchAlerts(ctx, d.upgrader.Self.Boot) })
	g.Go(func() error { return d.upgrader.MakeReceipts(ctx) })
	g.Go(func() error { return d.upgrader.SendNotifications(ctx) })
	backups := &backup.Scheduler{Node: d.upgrader.Node, Files: d.upgrader.Backups}
	g.Go(func() error { return backups.Run(ctx) })
	troubles := &notify.TroubleWatcher{Node: d.upgrader.Node, Patching: d.upgrader.Hosts.Patching,
		Grace: d.conf.TroubleGrace}
	g.Go(func() error { return troubles.Run(ctx) })
	g.Go(func() error { return d.jobs.Run(ctx) })
	g.Go(func() error { return d.afterStartupBurst(ctx, startupBurst, d.node.Run) })
	g.Go(func() error { return d.api.Run(ctx) })
	around := &clusterMonitor{d.self.ID, d.node, d.heartbeat, d.upgrader.Stalled, d.log}
	g.Go(func() error { return d.afterStartupBurst(ctx, startupBurst, around.run) })
	first := &firstPassword{filepath.Join(d.conf.DataDir, adminPassword), d.store, d.log}
	g.Go(func() error { return d.afterStartupBurst(ctx, passwordPoll, first.run) })
	again := &reloader{d.hangups, d.manager, d.keys, d.cert, d.level, d.log}
	g.Go(func() error { return again.run(ctx) })
	g.Go(func() error {
		select {
		case err := <-d.served:
			return fmt.Errorf("serve the API: %w", err)
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	err := g.Wait()
	if errors.Is(err, context.Canceled) {
		return d.stop()
	}
	return err
}

// startupBurst is roughly how long a new binary needs to serve the clients that queued during the exec.
const startupBurst = 100 * time.Millisecond

// afterStartupBurst runs a background task. After a re-execution it pauses first, because the task begins
// with handshakes or a password hash, which would delay the waiting clients.
func (d *daemon) afterStartupBurst(ctx context.Context, pause time.Duration, task func(context.Context) error) error {
	if d.inherited.Again && !binary.Pause(ctx, pause) {
		return ctx.Err()
	}
	return task(ctx)
}
