package binary

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// pollInterval is how often the watcher checks that its attempt is still open. A daemon's death is detected
// at once, without polling.
const pollInterval = 200 * time.Millisecond

// process is a monitored daemon. Its pidfd is immune to pid reuse and needs no permission to inspect the
// process.
type process struct {
	pid int
	fd  *os.File
	cmd *exec.Cmd // if the watcher started it

	number int // index among the attempt's daemons; see Attempts.Judge
}

// find opens a process that the watcher did not start. It returns nil if the process is gone.
func find(pid int) (*process, error) {
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("watch process %d: %w", pid, err)
	}
	return &process{pid: pid, fd: os.NewFile(uintptr(fd), "pidfd")}, nil
}

// start starts the installed binary as the attempt's daemon. The daemon shares the watcher's output, and gets
// its own session so that it outlives the watcher.
func (w *watcher) start() (*process, error) {
	a := w.attempt
	cmd := exec.Command(w.path)
	cmd.Args, cmd.Env, cmd.Dir = a.Start.Argv, slices.Clone(a.Start.Env), a.Start.Dir
	if err := Entrust(cmd, w.held); err != nil {
		return nil, err
	}
	if _, err := os.Stat(cmd.Dir); err != nil {
		cmd.Dir = "/" // the working directory is gone; the daemon still works if its paths are absolute
	}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p, err := find(cmd.Process.Pid) // the child has not been reaped, so its pid is still valid
	if err != nil {
		return nil, errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	p.cmd = cmd
	return p, nil
}

// follow waits for the process to exit and returns true. It returns false early if the callback wanted
// returns false or ctx is done.
func (p *process) follow(ctx context.Context, wanted func() bool) bool {
	fds := []unix.PollFd{{Fd: int32(p.fd.Fd()), Events: unix.POLLIN}}
	for ctx.Err() == nil && wanted() {
		n, err := unix.Poll(fds, int(pollInterval.Milliseconds()))
		if err == nil && n > 0 {
			return wanted()
		}
	}
	return false
}

// end reaps a dead process and describes its exit, if known. ok reports whether the exit status was 0.
func (p *process) end() (how string, ok bool) {
	p.fd.Close()
	if p.cmd == nil {
		return "the cause is not known: it was not started by the watcher", false
	}
	err := p.cmd.Wait()
	if p.cmd.ProcessState == nil {
		return err.Error(), false
	}
	return p.cmd.ProcessState.String(), p.cmd.ProcessState.Success()
}

// number returns p's index among the attempt's daemons. A live process is the last one announced, because the
// next is announced only after its death.
func (w *watcher) number(p *process) int {
	last, err := w.records.Starts(w.attempt)
	if err != nil || p.dead() {
		return Unnumbered
	}
	return last
}

// dead reports whether p has exited, without blocking.
func (p *process) dead() bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(p.fd.Fd()), Events: unix.POLLIN}}, 0)
	return err == nil && n > 0
}
