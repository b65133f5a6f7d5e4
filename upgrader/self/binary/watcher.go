package binary

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// The code in watcher*.go runs the previous binary's code beside the daemon while an attempt is open. It monitors the
// daemon, restarts it when it dies, and calls WatcherPutBack to restore the old binary if the new one fails. Under a
// supervisor that kills the watcher with the daemon, watcher_heal.go makes the same decision at startup.
//
// The watcher is a separate process from a separate file. It opens no store and reads only synced files, so
// that faulty new code cannot affect it.

// WatcherPutBack restores the previous binary at path and records the reason. It must be idempotent.
type WatcherPutBack func(path, reason string) error

// Watch implements `theseusd watch`, which the daemon starts in Arm; args are the subcommand's arguments.
// While the attempt is open, Watch monitors the daemon and restarts it when it dies. It restores the old
// binary if the new one cannot be executed, hangs or dies three times. It returns when the attempt is closed,
// ctx is done, or nothing is left to monitor.
//
// It keeps the client listener open, so that clients wait while there is no daemon.
func Watch(ctx context.Context, args []string, putBack WatcherPutBack, log *slog.Logger) error {
	var path string
	var pid int
	var detach, standby bool
	f := flag.NewFlagSet("watch", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&path, "binary", "", "path of the executable whose attempt is open")
	f.IntVar(&pid, "pid", 0, "process ID of the daemon, whose pidfd is descriptor 3")
	f.BoolVar(&detach, "detach", false, "continue in another process, and exit")
	f.BoolVar(&standby, "standby", false, "wait for the begin message on descriptor 4, and exit if it is closed")
	err := f.Parse(args)
	if errors.Is(err, flag.ErrHelp) || err == nil && (path == "" || pid <= 0 || f.NArg() > 0) {
		return errors.New("watch: expected --binary and --pid, and no other arguments: this command is for the daemon's internal use")
	}
	if err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	// Ignore SIGHUP. Children inherit that setting, so a restarted daemon survives SIGHUP until it installs its
	// handler.
	signal.Ignore(unix.SIGHUP)
	self, ready := os.NewFile(pidfdFD, "pidfd"), os.NewFile(readyFD, "ready")
	inherited, err := Inherited()
	if err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	held := inherited.Rest()
	if detach {
		cmd, err := command(path, SelfPath, pid, self, ready, held)
		if err != nil {
			return fmt.Errorf("watch: %w", err)
		}
		if standby {
			cmd.Args = append(cmd.Args, standbyFlag)
		}
		return cmd.Start()
	}
	if standby && !awaitBegin(ctx, ready) {
		return nil
	}
	w := &watcher{path: path, records: AttemptsBeside(path), putBack: putBack, log: log, held: held}
	return w.watch(ctx, &process{pid: pid, fd: self}, ready)
}

func (w *watcher) watch(ctx context.Context, daemon *process, ready *os.File) error {
	unix.CloseOnExec(pidfdFD)
	unix.CloseOnExec(readyFD)
	held, err := w.lockAttempt()
	if err != nil {
		return errors.Join(err, ready.Close()) // no ready message, so the daemon sees the failure
	}
	if !held {
		return sendReady(ready, readyBusy)
	}
	defer w.record.Close()
	w.log = w.log.With("upgrade", w.attempt.Upgrade, "attempt", w.attempt.Number)
	daemon.number = w.number(daemon)
	if err := sendReady(ready, readyWatches); err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	return w.run(ctx, daemon)
}

func sendReady(ready *os.File, word string) error {
	_, err := ready.WriteString(word + "\n")
	return errors.Join(err, ready.Close())
}

// watcher monitors the daemon during one attempt.
type watcher struct {
	path    string // of the binary
	records Attempts
	putBack WatcherPutBack
	log     *slog.Logger

	attempt Attempt
	record  *os.File            // the attempt record, locked so that it has only one watcher
	held    map[string]*os.File // sockets, for each daemon that this watcher starts

	deaths       int // in this attempt, including those that could not be recorded
	monitor      monitor
	startTimeout time.Duration // of the new image; 0 if it is not known to send heartbeats
	reverting    bool          // the new image is hung and must be reverted
}

// lockAttempt makes this process the watcher of the open attempt. held is false if there is no attempt or it
// already has a watcher.
func (w *watcher) lockAttempt() (held bool, err error) {
	w.record, err = os.Open(w.records.Path())
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("watch: %w", err)
	}
	var open bool
	w.attempt, open, err = w.records.Attempt()
	if err == nil && open && w.attemptOpen() {
		err = Flock(w.record, unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			w.startTimeout = w.records.StartOf(w.attempt.NewImage)
			return true, nil
		}
	}
	w.record.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = nil
	}
	return false, err
}

// attemptOpen reports whether the watched attempt is still the recorded one. Each attempt has a new record
// file.
func (w *watcher) attemptOpen() bool {
	mine, err := w.record.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(w.records.Path())
	return err == nil && os.SameFile(mine, there)
}

// run monitors successive daemon processes until none is left.
func (w *watcher) run(ctx context.Context, daemon *process) error {
	w.monitor.lastPoll = time.Now()
	for daemon != nil {
		reason := ""
		died := daemon.follow(ctx, func() bool {
			reason = w.failureReason(daemon.pid)
			return reason == "" && w.attemptOpen()
		})
		if !died && (reason == "" || ctx.Err() != nil || !w.attemptOpen()) {
			return nil
		}
		next, err := w.next(ctx, daemon, reason)
		if err != nil {
			w.log.Error("the watcher hit an error", "error", err)
			return fmt.Errorf("watch: %w", err)
		}
		if next != nil && next != daemon {
			if next.cmd == nil {
				w.release()
			}
			next.number = w.number(next)
			w.monitor.restarted()
		}
		daemon = next
	}
	return nil
}

// release closes the sockets. A daemon that the watcher did not start must be able to open its own sockets.
func (w *watcher) release() {
	CloseSockets(w.held)
	w.held = nil
}

// next handles a daemon that died, or that failed for reason, and returns the next process to monitor.
func (w *watcher) next(ctx context.Context, daemon *process, reason string) (*process, error) {
	if reason != "" {
		return w.replace(ctx, daemon, reason)
	}
	return w.handleDeath(ctx, daemon)
}
