package watcher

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

	"github.com/theseusd/theseus/upgrader/binary/attempt"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/filelock"
	"github.com/theseusd/theseus/upgrader/binary/launch"
)

// PutBack restores the kept executable at path, and writes down why. It may be called again.
type PutBack func(path, reason string) error

// Watch is all of `theseusd watch`, which the daemon starts on itself when it
// arms; args is what follows the word. It follows the daemon while the attempt
// is open, starts it again when it dies, and restores the old executable when
// the new one cannot be executed or dies for the third time. It ends with the
// attempt, with ctx, or when its work is done.
//
// It learns from synced files only, and holds no store: whatever the new code does, this code
// is another process and another file. The socket that clients connect to it keeps open, for
// them to wait while there is no daemon.
func Watch(ctx context.Context, args []string, putBack PutBack, log *slog.Logger) error {
	var path string
	var pid int
	var detach, standby bool
	f := flag.NewFlagSet("watch", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&path, "binary", "", "path of the executable whose attempt is open")
	f.IntVar(&pid, "pid", 0, "the daemon, whose pidfd is descriptor 3")
	f.BoolVar(&detach, "detach", false, "continue in another process, and exit")
	f.BoolVar(&standby, "standby", false, "do nothing until descriptor 4 says so, and exit when it ends")
	err := f.Parse(args)
	if errors.Is(err, flag.ErrHelp) || err == nil && (path == "" || pid <= 0 || f.NArg() > 0) {
		return errors.New("watch: --binary and --pid are needed and nothing else: the daemon calls this, not people")
	}
	if err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	// What a watcher starts is a theseusd, which no hangup is to end before it asks
	// for them: ignored signals are inherited.
	signal.Ignore(unix.SIGHUP)
	self, ready := os.NewFile(pidfdFD, "pidfd"), os.NewFile(readyFD, "ready")
	inherited, err := launch.Inherited()
	if err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	held := inherited.Rest()
	if detach {
		cmd, err := command(path, digest.Self, pid, self, ready, held)
		if err != nil {
			return fmt.Errorf("watch: %w", err)
		}
		if standby {
			cmd.Args = append(cmd.Args, standbyFlag)
		}
		return cmd.Start()
	}
	if standby && !told(ctx, ready) {
		return nil
	}
	w := &watcher{path: path, records: attempt.Beside(path), putBack: putBack, log: log, held: held}
	return w.watch(ctx, &process{pid: pid, fd: self}, ready)
}

func (w *watcher) watch(ctx context.Context, daemon *process, ready *os.File) error {
	unix.CloseOnExec(pidfdFD)
	unix.CloseOnExec(readyFD)
	held, err := w.hold()
	if err != nil {
		return errors.Join(err, ready.Close()) // without a word: nobody watches
	}
	if !held {
		return say(ready, readyBusy)
	}
	defer w.record.Close()
	w.log = w.log.With("upgrade", w.attempt.Upgrade, "attempt", w.attempt.Number)
	daemon.number = w.number(daemon)
	if err := say(ready, readyWatches); err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	return w.run(ctx, daemon)
}

func say(ready *os.File, word string) error {
	_, err := ready.WriteString(word + "\n")
	return errors.Join(err, ready.Close())
}

// watcher follows the daemon through one attempt.
type watcher struct {
	path    string // of the executable
	records attempt.Records
	putBack PutBack
	log     *slog.Logger

	attempt attempt.Attempt
	record  *os.File            // of the attempt, locked: one attempt, one watcher
	held    map[string]*os.File // sockets, for each daemon that this watcher starts

	deaths    int // in this attempt, including those that could not be recorded
	monitor   monitor
	begins    time.Duration // the new image may be opening; 0: it is not known to beat
	condemned bool          // the new image hangs, and is to be reverted
}

// hold makes this process the watcher of the open attempt; held is false when there is
// none, or when it is watched already.
func (w *watcher) hold() (held bool, err error) {
	w.record, err = os.Open(w.records.Path())
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("watch: %w", err)
	}
	var open bool
	w.attempt, open, err = w.records.Attempt()
	if err == nil && open && w.open() {
		err = filelock.Take(w.record, unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			w.begins = w.records.StartOf(w.attempt.NewImage)
			return true, nil
		}
	}
	w.record.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = nil
	}
	return false, err
}

// open reports whether the attempt that is watched is the one on record still: each
// record is a file of its own.
func (w *watcher) open() bool {
	mine, err := w.record.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(w.records.Path())
	return err == nil && os.SameFile(mine, there)
}

// run follows one process after the other until there is none to follow.
func (w *watcher) run(ctx context.Context, daemon *process) error {
	w.monitor.looked = time.Now()
	for daemon != nil {
		reason := ""
		died := daemon.follow(ctx, func() bool {
			reason = w.hangs(daemon.pid)
			return reason == "" && w.open()
		})
		if !died && (reason == "" || ctx.Err() != nil || !w.open()) {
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

// release closes the sockets, when somebody else has started a daemon: it opens its own.
func (w *watcher) release() {
	launch.Close(w.held)
	w.held = nil
}

// next is what comes after a daemon that died, or that hangs for a reason.
func (w *watcher) next(ctx context.Context, daemon *process, reason string) (*process, error) {
	if reason != "" {
		return w.replace(ctx, daemon, reason)
	}
	return w.died(ctx, daemon)
}
