package main

import (
	"context"
	"time"

	"github.com/theseusd/theseus/upgrader/self/binary"
)

// startLimit is how long startup may take without a heartbeat. For a new binary, the watcher instead derives
// a limit from the duration of the trial run.
const startLimit = 10 * time.Minute

// mainLoop forwards the heartbeats of the upgrader's loop to the watcher and the supervisor.
type mainLoop struct {
	manager   *serviceManager
	heartbeat *binary.Heartbeat
}

func (l mainLoop) Beat(busy time.Duration) {
	l.manager.Beat()
	l.heartbeat.Beat(binary.StageServing, busy)
	if busy == 0 { // inject the test hang only when idle: during a long task it would take minutes to detect
		faultInLoop()
	}
}

func (l mainLoop) Leaving(quiet time.Duration) error { return l.heartbeat.Leaving(quiet) }

// notifyOnStop notifies the watcher as soon as a stop is requested, because startup may be long and sends no
// heartbeats.
func (d *daemon) notifyOnStop(ctx context.Context) {
	if err := d.heartbeat.Starting(); err != nil {
		d.log.Warn("could not remove the stop notice left by an earlier process", "error", err)
	}
	d.unnotify = context.AfterFunc(ctx, d.notifyStopping)
}

// notifyStopping tells the watcher that this exit is intentional. It is idempotent.
func (d *daemon) notifyStopping() {
	if err := d.heartbeat.Stopping(); err != nil {
		d.log.Warn("could not notify the watcher of a clean stop", "error", err)
	}
}
