package binary

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/store/logtail"
)

// maxDeaths is the number of deaths in one attempt that causes a revert. A single death is not enough,
// because something else may have killed a good build.
const maxDeaths = 3

// handleDeath handles the exit of a daemon. It returns the next process to monitor, or nil if there is none.
func (w *watcher) handleDeath(ctx context.Context, daemon *process) (*process, error) {
	how, clean := daemon.end()
	if next, announced := w.records.LastWord(w.attempt, daemon.pid); announced && next {
		w.log.Info("the daemon exited, for its supervisor to restart it", "pid", daemon.pid)
		return w.await(ctx)
	} else if announced {
		w.log.Info("the daemon was stopped; it is not restarted", "pid", daemon.pid)
		return nil, nil
	}
	other, err := w.runningDaemon()
	if err != nil || other != nil && clean {
		return other, err // our daemon found another one serving, and exited
	}
	v, judged, err := w.records.Judge(w.attempt, daemon.number, how)
	if err != nil {
		return w.countDeathInMemory(ctx, other, how, err)
	}
	if !judged && v.PutBack {
		return nil, nil
	}
	if !judged {
		return w.await(ctx) // Heal has counted the death, or is about to
	}
	w.deaths = max(w.deaths+1, v.Deaths)
	w.log.Warn("the daemon died", "pid", daemon.pid, "how", how, "deaths", w.deaths)
	return w.afterDeath(ctx, other, how)
}

// afterDeath decides what follows a daemon's death: it monitors a daemon that was started meanwhile, restores
// the previous binary, or restarts the daemon.
func (w *watcher) afterDeath(ctx context.Context, other *process, how string) (*process, error) {
	if other != nil {
		return other, nil
	}
	if w.deaths >= maxDeaths {
		return w.revertAndStart(ctx, describeDeaths(w.attempt, w.deaths, how))
	}
	return w.resume(ctx)
}

// panicLimit is how much of a panic's message a reason quotes, in characters.
const panicLimit = 200

// describeDeaths returns the reason for a revert after too many deaths. It quotes the panic of the last one, if it had one.
func describeDeaths(a Attempt, deaths int, how string) string {
	reason := fmt.Sprintf("theseusd died %d times in this attempt; the last time: %s", deaths, how)
	if line := logtail.LastPanic(a.DataDir); line != "" {
		reason += fmt.Sprintf(" after %.*q (`theseus logs --level error` has the stack)", panicLimit, scrub.Output(line))
	}
	return reason
}

// countDeathInMemory handles a death that cannot be written to disk: it is counted in memory.
func (w *watcher) countDeathInMemory(ctx context.Context, other *process, how string, err error) (*process, error) {
	w.deaths++
	w.log.Error("could not record a crash of the daemon", "how", how, "deaths", w.deaths, "error", err)
	return w.afterDeath(ctx, other, how)
}

// restore reinstalls the previous binary. A failure to write the verdict is only logged, because the daemon
// must still be started.
func (w *watcher) restore(reason string) error {
	err := w.putBack(w.path, reason)
	if err == nil {
		return nil
	}
	if at, hashErr := ImageOf(w.path); hashErr != nil || at != w.attempt.OldImage {
		return err
	}
	w.log.Error("could not record that the previous binary was restored", "error", err)
	return nil
}

// runningDaemon returns the process that holds the data directory's lock, or nil.
func (w *watcher) runningDaemon() (*process, error) {
	for range 100 {
		pid, held, err := LockHolder(w.attempt.DataDir)
		if err != nil || !held {
			return nil, err
		}
		if ProcessAlive(pid) {
			return find(pid)
		}
		time.Sleep(BusyPause) // the daemon has the lock but has not written its pid yet
	}
	return nil, fmt.Errorf("data directory %s is in use by an unknown process", w.attempt.DataDir)
}

// resume starts the installed binary, and reverts at once if it cannot be executed.
func (w *watcher) resume(ctx context.Context) (*process, error) {
	if w.attempt.Supervised {
		return w.await(ctx)
	}
	p, err := w.startWithRetry(ctx)
	if err != nil {
		return w.revertAndStart(ctx, fmt.Sprintf("it cannot be executed: %v", err))
	}
	w.log.Info("restarted the daemon", "pid", p.pid)
	return p, nil
}

// startWithRetry starts the daemon, retrying transient failures for up to 10 seconds.
func (w *watcher) startWithRetry(ctx context.Context) (*process, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		p, err := w.start()
		if err == nil || !TransientError(err) || !Pause(ctx, pollInterval) {
			return p, err
		}
	}
}

// await waits for the supervisor to start a daemon. If that daemon dies before the watcher sees it, only Heal
// counts the death.
func (w *watcher) await(ctx context.Context) (*process, error) {
	for w.attemptOpen() {
		p, err := w.runningDaemon()
		if p != nil {
			w.log.Info("watching the daemon that was started", "pid", p.pid)
		}
		if p != nil || err != nil || !Pause(ctx, BusyPause) {
			return p, err
		}
	}
	return nil, nil
}

// revertAndStart restores and starts the old binary. It returns an error if the old binary is already
// installed: then the new build is not the cause, and another start would not help.
func (w *watcher) revertAndStart(ctx context.Context, reason string) (*process, error) {
	if at, err := ImageOf(w.path); err == nil && at == w.attempt.OldImage {
		return nil, fmt.Errorf("the previous executable is already installed, and it fails too: %s", reason)
	}
	w.log.Error("restoring the previous binary", "reason", reason)
	if err := w.restore(reason); err != nil {
		return nil, err
	}
	if w.attempt.Supervised {
		return nil, w.evict()
	}
	p, err := w.startWithRetry(ctx)
	if err != nil {
		return nil, fmt.Errorf("start the previous executable: %w", err)
	}
	w.log.Info("started the previous binary", "pid", p.pid)
	return nil, nil
}

// evict kills a daemon that the supervisor started from the new binary just before the restore. A daemon that
// has not taken the lock yet exits because of Own.Expelled.
func (w *watcher) evict() error {
	p, err := w.runningDaemon()
	if err != nil || p == nil {
		return err
	}
	defer p.fd.Close()
	w.log.Warn("stopping the daemon that started meanwhile, to start the previous binary", "pid", p.pid)
	err = unix.PidfdSendSignal(int(p.fd.Fd()), unix.SIGKILL, nil, 0)
	if err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("kill process %d: %w", p.pid, err)
	}
	return nil
}
