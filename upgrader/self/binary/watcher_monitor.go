package binary

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

const (
	silenceLimit = 5 * time.Second // without a heartbeat for this long, the daemon is hung
	startQuiet   = 5 * time.Second // extra time before a process's first heartbeat
	apartLimit   = 2 * time.Minute // time allowed for rejoining a cluster that has a leader
)

// monitor tracks the daemon's heartbeats. Its durations count only time in which the watcher itself was
// running.
type monitor struct {
	last     Beat
	at       time.Time // modification time of the last heartbeat, by the daemon's clock
	lastPoll time.Time

	silent  time.Duration // since the last beat
	isNew   bool          // the new image runs
	fresh   bool          // no heartbeat from the new process yet
	opening time.Duration // time in StageOpening
	apart   time.Duration // continuous time in contact state Apart
	alone   time.Duration // continuous time in contact state Alone
}

// failureReason returns why the live process pid counts as failed, or "" if it does not. The old binary never
// counts as failed. Neither does a process that is stopping on purpose: it sends no heartbeats, and may still
// be serving clients.
func (w *watcher) failureReason(pid int) string {
	s := &w.monitor
	passed := s.tick(time.Now())
	b, at, err := w.records.LastBeat()
	if err == nil && b.Upgrade == w.attempt.Upgrade && b.Attempt == w.attempt.Number {
		s.observe(b, at, w.attempt.NewImage)
	}
	s.add(passed)
	deadline, err := time.ParseDuration(w.attempt.Deadline)
	if err != nil {
		return ""
	}
	why := s.verdict(w.startTimeout, deadline)
	if why != "" {
		if _, ends := w.records.LastWord(w.attempt, pid); ends {
			return ""
		}
	}
	return why
}

// tick returns the time since the last poll, capped at two intervals. The cap keeps the daemon from being
// blamed for a suspension or CPU shortage that stopped the watcher too.
func (s *monitor) tick(now time.Time) time.Duration {
	passed := now.Sub(s.lastPoll)
	s.lastPoll = now
	return min(passed, 2*pollInterval)
}

func (s *monitor) observe(b Beat, at time.Time, image string) {
	if at.Equal(s.at) && b.PID == s.last.PID && b.Number == s.last.Number && b.Stage == s.last.Stage {
		return
	}
	// The watcher may miss the old binary's last heartbeat, and the new binary's first one has no Image. So any
	// starting process is assumed to be the new binary. If it is really the old one, watcher.replace detects
	// that.
	s.isNew = s.isNew || b.Stage == StageLeaving || b.Stage == StageOpening || b.Image == image
	s.fresh = b.Stage == StageLeaving
	s.last, s.at, s.silent = b, at, 0
}

func (s *monitor) add(passed time.Duration) {
	s.silent += passed
	s.opening = extend(s.opening, passed, !s.fresh && s.last.Stage == StageOpening)
	s.apart = extend(s.apart, passed, !s.fresh && s.last.Contact == Apart)
	s.alone = extend(s.alone, passed, !s.fresh && s.last.Contact == Alone)
}

// extend adds the elapsed time to a duration while a condition holds, and resets it to 0 otherwise.
func extend(total, passed time.Duration, still bool) time.Duration {
	if !still {
		return 0
	}
	return total + passed
}

// verdict returns why the new image counts as failed, or "". start is its startup timeout; 0 means that it is
// not known to send heartbeats, so silence before its first heartbeat is not a failure.
func (s *monitor) verdict(start, deadline time.Duration) string {
	timeout := silenceLimit + s.last.Quiet
	switch {
	case !s.isNew:
	case s.fresh && start > 0 && s.silent > timeout:
		return fmt.Sprintf("it sent no heartbeat after its start: none for %s", timeout)
	case s.fresh:
	case s.silent > timeout:
		return fmt.Sprintf("it stopped sending heartbeats while %s: none for %s", s.last.Stage, timeout)
	case start > 0 && s.opening > start:
		return fmt.Sprintf("it did not open its store within %s of its start", start)
	case s.apart > apartLimit:
		return fmt.Sprintf("it could not rejoin for %s, though the other members have a leader", apartLimit)
	case s.alone > max(deadline, silenceLimit): // wait at least silenceLimit: a daemon starts as Alone, and checks only once a second
		return fmt.Sprintf("it saw no quorum for %s", max(deadline, silenceLimit))
	}
	return ""
}

// restarted resets the timers for a new process.
func (s *monitor) restarted() {
	*s = monitor{last: s.last, at: s.at, isNew: s.isNew, fresh: true, lastPoll: time.Now()}
	s.last.Quiet = startQuiet
}

// replace restores the old binary and then kills the hung process. The order ensures that the next start runs
// the old binary.
func (w *watcher) replace(ctx context.Context, daemon *process, reason string) (*process, error) {
	if at, err := ImageOf(w.path); err == nil && at == w.attempt.OldImage && !w.reverting {
		w.log.Error("the daemon is failing, but not because of a new binary", "pid", daemon.pid, "reason", reason)
		w.monitor = monitor{lastPoll: time.Now()}
		return daemon, nil
	}
	w.log.Error("restoring the previous binary and stopping the daemon", "pid", daemon.pid, "reason", reason)
	w.reverting = true
	if err := w.restore(reason); err != nil {
		w.log.Error("could not restore the previous binary; retrying", "error", err)
		Pause(ctx, silenceLimit)
		return daemon, nil
	}
	err := unix.PidfdSendSignal(int(daemon.fd.Fd()), unix.SIGKILL, nil, 0)
	if err != nil && !errors.Is(err, unix.ESRCH) {
		return nil, fmt.Errorf("kill process %d: %w", daemon.pid, err)
	}
	daemon.follow(ctx, w.attemptOpen)
	daemon.end()
	if w.attempt.Supervised {
		return nil, nil
	}
	p, err := w.startWithRetry(ctx)
	if err != nil {
		return nil, fmt.Errorf("start the previous executable: %w", err)
	}
	w.log.Info("started the previous binary", "pid", p.pid)
	return nil, nil
}
