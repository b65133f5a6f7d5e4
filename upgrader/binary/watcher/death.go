package watcher

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/filelock"
	"github.com/theseusd/theseus/upgrader/binary/launch"
)

// maxDeaths within one attempt are a verdict on a build. One is not: somebody
// may have killed a good one.
const maxDeaths = 3

// died decides what comes after a daemon's death; nil is nothing more to follow.
func (w *watcher) died(ctx context.Context, daemon *process) (*process, error) {
	how, clean := daemon.end()
	if next, said := w.records.LastWord(w.attempt, daemon.pid); said && next {
		w.log.Info("the daemon exited, for its supervisor to restart it", "pid", daemon.pid)
		return w.await(ctx)
	} else if said {
		w.log.Info("the daemon was stopped; it is not restarted", "pid", daemon.pid)
		return nil, nil
	}
	other, err := w.present()
	if err != nil || other != nil && clean {
		return other, err // ours found another one serving, and left
	}
	v, judged, err := w.records.Judge(w.attempt, daemon.number, how)
	if err != nil {
		return w.unrecorded(ctx, other, how, err)
	}
	if !judged && v.PutBack {
		return nil, nil
	}
	if !judged {
		return w.await(ctx) // Heal has judged it, or is about to
	}
	w.deaths = max(w.deaths+1, v.Deaths)
	w.log.Warn("the daemon died", "pid", daemon.pid, "how", how, "deaths", w.deaths)
	return w.afterDeath(ctx, other, how)
}

// afterDeath follows the daemon that was started meanwhile, restores the previous binary, or restarts.
func (w *watcher) afterDeath(ctx context.Context, other *process, how string) (*process, error) {
	if other != nil {
		return other, nil
	}
	if w.deaths >= maxDeaths {
		return w.giveUp(ctx, fmt.Sprintf("theseusd died %d times in this attempt; the last time: %s", w.deaths, how))
	}
	return w.resume(ctx)
}

// unrecorded handles a death that cannot be written to disk: it is counted in memory.
func (w *watcher) unrecorded(ctx context.Context, other *process, how string, err error) (*process, error) {
	w.deaths++
	w.log.Error("could not record a crash of the daemon", "how", how, "deaths", w.deaths, "error", err)
	return w.afterDeath(ctx, other, how)
}

// restore puts the previous binary back. A verdict that cannot be written is only logged: the
// daemon must be started all the same.
func (w *watcher) restore(reason string) error {
	err := w.putBack(w.path, reason)
	if err == nil {
		return nil
	}
	if at, hashErr := digest.Of(w.path); hashErr != nil || at != w.attempt.OldImage {
		return err
	}
	w.log.Error("could not record that the previous binary was restored", "error", err)
	return nil
}

// present is the daemon that somebody else started meanwhile, or nil.
func (w *watcher) present() (*process, error) {
	for range 100 {
		pid, held, err := filelock.Holder(w.attempt.DataDir)
		if err != nil || !held {
			return nil, err
		}
		if filelock.Alive(pid) {
			return find(pid)
		}
		time.Sleep(launch.BusyPause) // it has the lock and has not written its pid yet
	}
	return nil, fmt.Errorf("data directory %s is in use by an unknown process", w.attempt.DataDir)
}

// resume starts what is at the path. What cannot be executed is replaced by the old one at once.
func (w *watcher) resume(ctx context.Context) (*process, error) {
	if w.attempt.Supervised {
		return w.await(ctx)
	}
	p, err := w.startPatiently(ctx)
	if err != nil {
		return w.giveUp(ctx, fmt.Sprintf("it cannot be executed: %v", err))
	}
	w.log.Info("restarted the daemon", "pid", p.pid)
	return p, nil
}

// startPatiently gives a machine that is short of something for a moment some time.
func (w *watcher) startPatiently(ctx context.Context) (*process, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		p, err := w.start()
		if err == nil || !launch.Passing(err) || !launch.Pause(ctx, lookEvery) {
			return p, err
		}
	}
}

// await follows whatever daemon the supervisor starts. One that dies before it
// is seen here is counted by Heal only.
func (w *watcher) await(ctx context.Context) (*process, error) {
	for w.open() {
		p, err := w.present()
		if p != nil {
			w.log.Info("watching the daemon that was started", "pid", p.pid)
		}
		if p != nil || err != nil || !launch.Pause(ctx, launch.BusyPause) {
			return p, err
		}
	}
	return nil, nil
}

// giveUp ends the attempt at the new executable: the old one is restored and
// started. If the old one is at the path, no build is to blame and starting it
// once more would be no help.
func (w *watcher) giveUp(ctx context.Context, reason string) (*process, error) {
	if at, err := digest.Of(w.path); err == nil && at == w.attempt.OldImage {
		return nil, fmt.Errorf("the previous executable is installed, and it fails too: %s", reason)
	}
	w.log.Error("restoring the previous binary", "reason", reason)
	if err := w.restore(reason); err != nil {
		return nil, err
	}
	if w.attempt.Supervised {
		return nil, w.evict()
	}
	p, err := w.startPatiently(ctx)
	if err != nil {
		return nil, fmt.Errorf("start the previous executable: %w", err)
	}
	w.log.Info("started the previous binary", "pid", p.pid)
	return nil, nil
}

// evict ends a daemon that the supervisor was so quick to start that it runs what
// was restored since. One that has not come to the lock yet is told by Expelled.
func (w *watcher) evict() error {
	p, err := w.present()
	if err != nil || p == nil {
		return err
	}
	defer p.fd.Close()
	w.log.Warn("stopping the daemon that started meanwhile, to start the previous binary", "pid", p.pid)
	err = unix.PidfdSendSignal(int(p.fd.Fd()), unix.SIGKILL, nil, 0)
	if err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("end process %d: %w", p.pid, err)
	}
	return nil
}
