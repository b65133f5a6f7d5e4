// Package powercut shows tests which names and contents of a directory would survive a power cut: only the
// synced ones. It traces an unmodified program with ptrace(2).
package powercut

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Run runs a program to completion. Before each of its syncs in dir, and once after it exits, Run calls cut
// with the state that would survive a power cut.
func Run(argv, env []string, dir string, cut func(*Disk) error) error {
	runtime.LockOSThread() // only the thread that starts a program may trace it
	defer runtime.UnlockOSThread()
	d, err := newDisk(dir)
	if err != nil {
		return err
	}
	defer os.RemoveAll(d.kept)
	outFile, err := os.CreateTemp("", "powercut-")
	if err != nil {
		return err
	}
	defer os.Remove(outFile.Name())
	defer outFile.Close()
	pid, err := syscall.ForkExec(argv[0], argv, &syscall.ProcAttr{
		Env: env, Files: []uintptr{0, outFile.Fd(), outFile.Fd()}, Sys: &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}})
	if err != nil {
		return fmt.Errorf("run %s: %w", argv[0], err)
	}
	t := tracer{pid: pid, disk: d, cut: cut, syncs: map[int]func() error{}}
	if err := t.follow(); err != nil {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited already
		output, _ := os.ReadFile(outFile.Name())
		return fmt.Errorf("follow %s: %w\n%s", argv[0], err, output)
	}
	return cut(d)
}

type tracer struct {
	pid   int
	disk  *Disk
	cut   func(*Disk) error
	syncs map[int]func() error // by thread: records its pending sync on success
}

const (
	options = unix.PTRACE_O_TRACECLONE | unix.PTRACE_O_TRACESYSGOOD | unix.PTRACE_O_EXITKILL
	// WNOTHREAD ignores the children of other threads.
	waitFlags = unix.WALL | unix.WNOTHREAD
)

func (t *tracer) follow() error {
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(t.pid, &status, waitFlags, nil); err != nil {
		return err
	}
	if err := syscall.PtraceSetOptions(t.pid, options); err != nil {
		return err
	}
	thread := t.pid
	for {
		signal, err := t.stopped(thread, status)
		if err != nil {
			return err
		}
		if err := syscall.PtraceSyscall(thread, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
			return err
		}
		for {
			thread, err = syscall.Wait4(-1, &status, waitFlags, nil)
			if errors.Is(err, syscall.EINTR) {
				continue
			}
			if err != nil {
				return err
			}
			if status.Stopped() {
				break
			}
			if thread == t.pid {
				return exitError(status)
			}
		}
	}
}

func exitError(status syscall.WaitStatus) error {
	if status.ExitStatus() != 0 {
		return fmt.Errorf("the process ended with exit code %d, signal %v", status.ExitStatus(), status.Signal())
	}
	return nil
}

// stopped handles a ptrace stop, and returns the signal to deliver to the thread.
func (t *tracer) stopped(thread int, status syscall.WaitStatus) (signal int, err error) {
	switch s := status.StopSignal(); s {
	case syscall.SIGTRAP | 0x80:
		return 0, t.call(thread)
	case syscall.SIGTRAP, syscall.SIGSTOP: // a new thread, or its creator
		return 0, nil
	default:
		return int(s), nil
	}
}

// callInfo is the kernel's struct ptrace_syscall_info.
type callInfo struct {
	Op     uint8
	_      [3]uint8
	_      uint32
	_, _   uint64
	Number uint64 // on syscall exit, the return value
	Args   [6]uint64
	_      [2]uint64
}

const (
	getCallInfo = 0x420e // PTRACE_GET_SYSCALL_INFO
	opEntry     = 1
	opExit      = 2
)

func (t *tracer) call(thread int) error {
	var info callInfo
	_, _, errno := syscall.Syscall6(syscall.SYS_PTRACE, getCallInfo, uintptr(thread), unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	if errno == syscall.ESRCH {
		return nil // another thread is ending the process
	}
	if errno != 0 {
		return fmt.Errorf("get the system call information: %w", errno)
	}
	synced := t.syncs[thread]
	switch {
	case info.Op == opExit && synced != nil:
		delete(t.syncs, thread)
		if info.Number == 0 {
			return synced()
		}
	case info.Op == opEntry && (info.Number == syscall.SYS_FSYNC || info.Number == syscall.SYS_FDATASYNC):
		open := fmt.Sprintf("/proc/%d/fd/%d", thread, info.Args[0])
		path, err := os.Readlink(open)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			return nil // the process is exiting
		}
		if err != nil {
			return err
		}
		if rel, err := filepath.Rel(t.disk.dir, strings.TrimSuffix(path, " (deleted)")); err != nil || !filepath.IsLocal(rel) {
			return nil
		}
		if err := t.cut(t.disk); err != nil {
			return err
		}
		t.syncs[thread], err = t.disk.sync(open)
		return err
	}
	return nil
}
