package watcher

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/upgrader/binary/attempt"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/launch"
)

const (
	silenceLimit = 5 * time.Second // then a daemon that has beaten hangs
	startQuiet   = 5 * time.Second // more, before the first beat of a process
	apartLimit   = 2 * time.Minute // then one cannot rejoin
)

// monitor is what the watcher knows of the daemon, measured in time that
// the watcher itself was awake.
type monitor struct {
	last   attempt.Beat
	at     time.Time // of last, by the daemon's clock
	looked time.Time

	silent  time.Duration // since the last beat
	isNew   bool          // the new image runs
	fresh   bool          // and has not beaten yet
	opening time.Duration // and has beaten
	apart   time.Duration // on end
	alone   time.Duration // on end
}

// hangs says why the daemon that is followed does not work, though its process, pid,
// lives; "" is: it works, or nothing is known. The old image is not judged, nor one that ends on
// purpose: it sends no heartbeats any more, and may have clients to answer.
func (w *watcher) hangs(pid int) string {
	s := &w.monitor
	passed := s.tick(time.Now())
	b, at, err := w.records.LastBeat()
	if err == nil && b.Upgrade == w.attempt.Upgrade && b.Attempt == w.attempt.Number {
		s.hear(b, at, w.attempt.NewImage)
	}
	s.add(passed)
	deadline, err := time.ParseDuration(w.attempt.Deadline)
	if err != nil {
		return ""
	}
	why := s.verdict(w.begins, deadline)
	if why != "" {
		if _, ends := w.records.LastWord(w.attempt, pid); ends {
			return ""
		}
	}
	return why
}

// tick is how long the watcher was awake since the last look: it may have been
// stopped, and the machine with it. Where it waits for a processor, the daemon does too.
func (s *monitor) tick(now time.Time) time.Duration {
	passed := now.Sub(s.looked)
	s.looked = now
	return min(passed, 2*lookEvery)
}

func (s *monitor) hear(b attempt.Beat, at time.Time, image string) {
	if at.Equal(s.at) && b.PID == s.last.PID && b.Number == s.last.Number && b.Stage == s.last.Stage {
		return
	}
	// A watcher may miss the last beat of the old image, and the first of the new
	// one does not know its image. If it is the old one that starts, replace sees it.
	s.isNew = s.isNew || b.Stage == attempt.StageLeaving || b.Stage == attempt.StageOpening || b.Image == image
	s.fresh = b.Stage == attempt.StageLeaving
	s.last, s.at, s.silent = b, at, 0
}

func (s *monitor) add(passed time.Duration) {
	s.silent += passed
	s.opening = longer(s.opening, passed, !s.fresh && s.last.Stage == attempt.StageOpening)
	s.apart = longer(s.apart, passed, !s.fresh && s.last.Contact == attempt.Apart)
	s.alone = longer(s.alone, passed, !s.fresh && s.last.Contact == attempt.Alone)
}

// longer is how long something has lasted on end.
func longer(so, passed time.Duration, still bool) time.Duration {
	if !still {
		return 0
	}
	return so + passed
}

// verdict is why the new image does not work, as hangs; start is how long it may
// be opening, 0 that it is not known to beat before it has.
func (s *monitor) verdict(start, deadline time.Duration) string {
	patience := silenceLimit + s.last.Quiet
	switch {
	case !s.isNew:
	case s.fresh && start > 0 && s.silent > patience:
		return fmt.Sprintf("it sent no heartbeat after its start: none for %s", patience)
	case s.fresh:
	case s.silent > patience:
		return fmt.Sprintf("it stopped sending heartbeats while %s: none for %s", s.last.Stage, patience)
	case start > 0 && s.opening > start:
		return fmt.Sprintf("it did not open its store within %s of its start", start)
	case s.apart > apartLimit:
		return fmt.Sprintf("it could not rejoin for %s, though the others have a leader", apartLimit)
	case s.alone > max(deadline, silenceLimit): // the daemon looks once a second, and begins alone
		return fmt.Sprintf("it saw no quorum for %s", max(deadline, silenceLimit))
	}
	return ""
}

// restarted: another process begins, with a start of its own.
func (s *monitor) restarted() {
	*s = monitor{last: s.last, at: s.at, isNew: s.isNew, fresh: true, looked: time.Now()}
	s.last.Quiet = startQuiet
}

// replace puts the old executable back in the place of one that hangs, and then
// ends the process: in this order, so that whoever starts the daemon next starts
// the old one.
func (w *watcher) replace(ctx context.Context, daemon *process, reason string) (*process, error) {
	if at, err := digest.Of(w.path); err == nil && at == w.attempt.OldImage && !w.condemned {
		w.log.Error("the daemon is failing, but not because of a new binary", "pid", daemon.pid, "reason", reason)
		w.monitor = monitor{looked: time.Now()}
		return daemon, nil
	}
	w.log.Error("restoring the previous binary and stopping the daemon", "pid", daemon.pid, "reason", reason)
	w.condemned = true
	if err := w.restore(reason); err != nil {
		w.log.Error("could not restore the previous binary; retrying", "error", err)
		launch.Pause(ctx, silenceLimit)
		return daemon, nil
	}
	err := unix.PidfdSendSignal(int(daemon.fd.Fd()), unix.SIGKILL, nil, 0)
	if err != nil && !errors.Is(err, unix.ESRCH) {
		return nil, fmt.Errorf("end process %d: %w", daemon.pid, err)
	}
	daemon.follow(ctx, w.open)
	daemon.end()
	if w.attempt.Supervised {
		return nil, nil
	}
	p, err := w.startPatiently(ctx)
	if err != nil {
		return nil, fmt.Errorf("start the previous executable: %w", err)
	}
	w.log.Info("started the previous binary", "pid", p.pid)
	return nil, nil
}
