package binary

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
)

// Heal implements `theseusd heal`, which a supervisor runs from the previous binary before each start of the
// daemon. It is needed because a supervisor such as systemd kills the watcher together with the daemon. While
// an attempt is open, Heal counts the previous daemon's death unless the watcher has. It restores the old
// binary if the new one cannot be executed or has died three times.
//
// Units and run scripts outlive versions, so the arguments (--binary PATH) must not change.
func Heal(args []string, putBack WatcherPutBack, log *slog.Logger) error {
	f := flag.NewFlagSet("heal", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	path := f.String("binary", "", "path of the executable that is about to be started")
	err := f.Parse(args)
	if errors.Is(err, flag.ErrHelp) || err == nil && (*path == "" || f.NArg() > 0) {
		return errors.New("heal: expected only --binary PATH: a supervisor calls this before it starts the daemon")
	}
	if err != nil {
		return fmt.Errorf("heal: %w", err)
	}
	*path = followLinks(*path)
	records := AttemptsBeside(*path)
	a, open, err := records.Attempt()
	if err == nil && open {
		h := &healer{*path, records, putBack, log.With("upgrade", a.Upgrade, "attempt", a.Number)}
		err = h.decide(a)
	}
	if err != nil {
		return fmt.Errorf("heal: %w", err)
	}
	return nil
}

// followLinks returns the file that a symlink leads to. Unlike filepath.EvalSymlinks it also
// works when that file is missing, which Heal repairs.
func followLinks(path string) string {
	for range 40 { // the kernel's limit
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			dir, err := filepath.EvalSymlinks(filepath.Dir(path))
			if err != nil {
				break
			}
			target = filepath.Join(dir, target)
		}
		path = target
	}
	return path
}

// healer decides, before a supervised start, whether to restore the previous binary.
type healer struct {
	path    string // of the binary
	records Attempts
	putBack WatcherPutBack
	log     *slog.Logger
}

func (h *healer) decide(a Attempt) error {
	if _, held, err := LockHolder(a.DataDir); err != nil || held {
		return err // a daemon is already running; this second start will exit
	}
	at, err := ImageOf(h.path)
	if err == nil && at != a.OldImage && at != a.NewImage {
		h.log.Warn("the installed binary does not belong to this attempt; leaving it unchanged", "image", at)
		return nil
	}
	v, err := h.records.Announce(a, at == a.NewImage)
	if err != nil && at == a.NewImage { // if deaths cannot be counted, a bad build would be restarted forever
		reason := fmt.Sprintf("its crashes cannot be counted: %v", err)
		h.log.Error("restoring the previous binary", "reason", reason)
		return h.putBack(h.path, reason)
	}
	if err != nil || v.PutBack || at == a.OldImage && !h.restoredWithoutVerdict(a, v) {
		return err
	}
	reason := ""
	if err := checkExecutable(h.path); err != nil {
		reason = fmt.Sprintf("it cannot be executed: %v", err)
	} else if v.Deaths >= maxDeaths {
		reason = describeDeaths(a, v.Deaths, v.Reason)
	}
	if reason == "" {
		return nil
	}
	h.log.Error("restoring the previous binary", "reason", reason)
	return h.putBack(h.path, reason)
}

// restoredWithoutVerdict reports whether a process restored the old binary but was killed before writing the
// verdict. It assumes so if the new binary was swapped in and has died maxDeaths times.
func (h *healer) restoredWithoutVerdict(a Attempt, v Verdict) bool {
	_, err := os.Lstat(Sidecars{Executable: h.path}.Next(a.NewImage))
	return v.Deaths >= maxDeaths && errors.Is(err, os.ErrNotExist)
}

// checkExecutable returns an error if the kernel cannot start the file. The only reliable test is to start
// it; it is killed at once.
func checkExecutable(path string) error {
	cmd := exec.Command(path, "--version")
	cmd.Env = ChildEnv(os.Environ())
	err := cmd.Start()
	if err != nil && TransientError(err) {
		return nil // transient; the real start will show whether it works
	}
	if err != nil {
		return err
	}
	cmd.Process.Kill()
	cmd.Wait() // the exit status does not matter
	return nil
}
