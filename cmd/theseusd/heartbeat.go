package main

import (
	"context"
	"time"

	"github.com/theseusd/theseus/upgrader/binary/attempt"
)

// startLimit is how long opening may take without a word. A watcher gives
// a new binary as long as its trial run tells.
const startLimit = 10 * time.Minute

// mainLoop passes the heartbeats of the upgrader's loop on to everybody who
// would end a daemon without any.
type mainLoop struct {
	manager   *serviceManager
	heartbeat *attempt.Heartbeat
}

func (l mainLoop) Beat(busy time.Duration) {
	l.manager.Beat()
	l.heartbeat.Beat(attempt.StageServing, busy)
	if busy == 0 { // a hang in what may take minutes would be noticed minutes later
		faultInLoop()
	}
}

func (l mainLoop) Leaving(quiet time.Duration) error { return l.heartbeat.Leaving(quiet) }

// heedEnd has the watcher be notified as soon as this process is asked to end: the rest of a start may
// be long, and has no heartbeats.
func (d *daemon) heedEnd(ctx context.Context) {
	if err := d.heartbeat.Starting(); err != nil {
		d.log.Warn("could not remove the exit note of an earlier process", "error", err)
	}
	d.unnotify = context.AfterFunc(ctx, d.sayStopping)
}

// sayStopping notifies the watcher that the end of this process is wanted. May be called again.
func (d *daemon) sayStopping() {
	if err := d.heartbeat.Stopping(); err != nil {
		d.log.Warn("could not notify the watcher of a clean stop", "error", err)
	}
}
