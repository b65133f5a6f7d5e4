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

// Bounds are what a command is held by, with all that it starts.
type Bounds struct {
	Grace time.Duration       // from SIGTERM to SIGKILL, once its context is over
	Files *Files              // that it may reach; nil: those that this process may
	User  *syscall.Credential // that it runs as; nil: this process's user
}

// Start starts a command as the head of a process group, and of a control group where this
// process may make one: nothing leaves that. It is asked to end when its context is over,
// and killed a grace later. It dies when this process does, however that ends, and begins
// with no signal blocked, whatever this process began with. Call end when the command was
// waited for: what is left of the groups is killed.
func Start(cmd *exec.Cmd, b Bounds) (end func(), err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL, Credential: b.User}
	g, err := newGroup()
	if err == nil {
		cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(g.dir.Fd())
	} // else its process group has to do: Lacking says so
	kill := func() {
		unix.Kill(-cmd.Process.Pid, unix.SIGKILL) // an error is that there is nothing
		g.kill()
	}
	var late *time.Timer
	cmd.Cancel = func() error {
		// Who reads its output reads on for as long as any of the group has it.
		late = time.AfterFunc(b.Grace, kill)
		return unix.Kill(-cmd.Process.Pid, unix.SIGTERM)
	}
	cmd.WaitDelay = b.Grace
	waited := make(chan struct{})
	if err := b.begin(cmd, waited); err != nil {
		g.remove()
		return nil, err
	}
	return func() {
		if late != nil {
			late.Stop()
		}
		close(waited)
		kill()
		g.remove()
	}, nil
}

// begin starts a command from a thread that lives until it was waited for: the kernel
// sends the signal of a parent's death when the thread ends that began the child
// (prctl(2), PR_SET_PDEATHSIG). What binds the command binds that thread first.
func (b Bounds) begin(cmd *exec.Cmd, waited <-chan struct{}) error {
	begun := make(chan error)
	go onOwnThread(func() {
		err := unix.PthreadSigmask(unix.SIG_SETMASK, &unix.Sigset_t{}, nil)
		if err == nil && b.Files != nil {
			err = b.Files.restrict()
		}
		if err == nil {
			err = cmd.Start()
		}
		begun <- err
		if err == nil {
			<-waited
		}
	})
	return <-begun
}

// onOwnThread calls f on a thread that ends with this goroutine. The main thread would not.
func onOwnThread(f func()) {
	runtime.LockOSThread() // for good
	if unix.Gettid() != unix.Getpid() {
		f()
		return
	}
	elsewhere := make(chan struct{})
	go func() {
		runtime.LockOSThread()
		close(elsewhere)
		f()
	}()
	<-elsewhere
	runtime.UnlockOSThread()
}
