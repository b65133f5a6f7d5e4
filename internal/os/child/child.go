// Package child runs external programs that must not outlive this process. It limits their time and
// file access, tracks their descendants in a cgroup, and captures their output.
package child

import (
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Bounds are the restrictions on a command and its descendants.
type Bounds struct {
	Grace  time.Duration       // from SIGTERM to SIGKILL, once the context is done
	Files  *Files              // files that it may access; nil means no restriction
	User   *syscall.Credential // nil means this process's user
	Limits *Limits             // nil means those of this process

	Setting Setting // ignored with Limits
}

// Start starts cmd in a new process group and, if possible, in a new cgroup, which descendants cannot leave.
// The command gets SIGTERM when its context is done, and SIGKILL after b.Grace. It is also killed when this
// process exits for any reason. It starts with no signals blocked.
//
// Call end after cmd.Wait, to kill the remaining processes of both groups.
func Start(cmd *exec.Cmd, b Bounds) (end func(), err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL, Credential: b.User}
	g, err := newGroup()
	if err == nil {
		cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(g.dir.Fd())
	} // without a cgroup, only the process group is used; func Lacking reports that
	kill := func() {
		unix.Kill(-cmd.Process.Pid, unix.SIGKILL) // the signal fails only if the group is empty
		g.kill()
	}
	var killTimer *time.Timer
	cmd.Cancel = func() error {
		// Kill the whole group: reading the output blocks while any of its processes has the pipe open.
		killTimer = time.AfterFunc(b.Grace, kill)
		return unix.Kill(-cmd.Process.Pid, unix.SIGTERM)
	}
	cmd.WaitDelay = b.Grace
	waited := make(chan struct{})
	if err := b.start(cmd, waited); err != nil {
		g.remove()
		return nil, err
	}
	return func() {
		if killTimer != nil {
			killTimer.Stop()
		}
		close(waited)
		kill()
		g.remove()
	}, nil
}

// start starts cmd from a thread that lives until the channel waited is closed, because the kernel sends the
// parent-death signal when the starting thread exits (prctl(2), PR_SET_PDEATHSIG). The restrictions are
// applied to that thread, and the command inherits them.
func (b Bounds) start(cmd *exec.Cmd, waited <-chan struct{}) error {
	started := make(chan error)
	go onOwnThread(func() {
		err := unix.PthreadSigmask(unix.SIG_SETMASK, &unix.Sigset_t{}, nil)
		if err == nil {
			err = b.startRestricted(cmd)
		}
		started <- err
		if err == nil {
			<-waited
		}
	})
	return <-started
}

func (b Bounds) startRestricted(cmd *exec.Cmd) error {
	if b.Limits != nil {
		return b.startLimited(cmd)
	}
	if err := b.Setting.enter(); err != nil {
		return err
	}
	if b.Files != nil {
		if err := b.Files.restrict(); err != nil {
			return err
		}
	}
	return b.Setting.start(cmd)
}

// onOwnThread calls f on a thread that exits when f returns. It avoids the main thread, which never exits.
func onOwnThread(f func()) {
	runtime.LockOSThread() // not unlocked after f, so that the thread exits
	if unix.Gettid() != unix.Getpid() {
		f()
		return
	}
	locked := make(chan struct{})
	go func() {
		runtime.LockOSThread()
		close(locked)
		f()
	}()
	<-locked
	runtime.UnlockOSThread()
}
