package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
)

// serviceManager sends sd_notify(3) messages to the supervisor, such as systemd for a unit
// with Type=notify. Without such a supervisor it does nothing.
//
// The supervisor's environment variables survive a re-execution, but are not passed to
// child processes.
type serviceManager struct {
	listens    bool          // a supervisor is listening
	every      time.Duration // between heartbeats
	watchdog   bool          // the supervisor kills a daemon that sends no heartbeats
	maxSilence time.Duration // how long the main loop may be silent
	log        *slog.Logger

	serving atomic.Bool
	beats   atomic.Uint64 // of the main loop
}

const (
	aliveEvery = 10 * time.Second // unless the watchdog needs a shorter interval
	// silenceLimit exceeds the main loop's longest task, a trial run of the next binary. During an attempt
	// the watcher is stricter.
	silenceLimit = 10 * time.Minute
)

// newServiceManager returns the manager named in the environment, or one that does nothing.
func newServiceManager(log *slog.Logger) *serviceManager {
	m := &serviceManager{listens: os.Getenv("NOTIFY_SOCKET") != "", every: aliveEvery, maxSilence: silenceLimit, log: log}
	limit, err := systemd.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("could not read the service manager's watchdog interval", "error", err)
	}
	if limit > 0 {
		m.watchdog, m.every = true, limit/2
	}
	return m
}

// Say sends one datagram. A failure does not stop the daemon.
func (m *serviceManager) Say(words ...string) {
	if _, err := systemd.SdNotify(false, strings.Join(words, "\n")); err != nil {
		m.log.Warn("could not notify the service manager", "error", err)
	}
}

// Beat records a heartbeat of the main loop.
func (m *serviceManager) Beat() { m.beats.Add(1) }

// KeepAlive sends heartbeats until ctx is done, unless startup or the main loop is silent for too long. It
// counts ticks rather than elapsed time, so that suspending the machine does not count as silence.
func (m *serviceManager) KeepAlive(ctx context.Context) {
	if !m.listens {
		return
	}
	tick := time.NewTicker(m.every)
	defer tick.Stop()
	var heard uint64
	for silent := time.Duration(0); ; silent += m.every {
		if beats := m.beats.Load(); beats != heard {
			heard, silent = beats, 0
		}
		if silent <= m.maxSilence {
			m.alive()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// alive sends one heartbeat. During startup it also extends the start timeout.
func (m *serviceManager) alive() {
	if m.watchdog {
		m.Say("WATCHDOG=1")
	}
	if !m.serving.Load() {
		m.Say(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (3 * m.every).Microseconds()))
	}
}

// Reloading announces a reload, which READY=1 ends.
func (m *serviceManager) Reloading() { m.Say("RELOADING=1", systemd.SdNotifyMonotonicUsec()) }

// Ready notifies the supervisor that the member is serving.
func (m *serviceManager) Ready(status string) {
	m.serving.Store(true)
	m.Say("READY=1", "STATUS="+status)
}
