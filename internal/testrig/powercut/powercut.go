// Package powercut shows tests what a power cut would leave of a directory: only the names and
// contents that were synced. It traces an unmodified program with ptrace(2).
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

// Run runs a program to its end, and calls cut before each sync that it makes in dir,
// and after its last one, with what a power cut at that moment leaves of dir.
func Run(argv, env []string, dir string, cut func(*Disk) error) error {
	runtime.LockOSThread() // the thread that starts a program is the one that may follow it
	defer runtime.UnlockOSThread()
	d, err := newDisk(dir)
	if err != nil {
		return err
	}
	defer os.RemoveAll(d.kept)
	said, err := os.CreateTemp("", "powercut-")
	if err != nil {
		return err
	}
	defer os.Remove(said.Name())
	defer said.Close()
	pid, err := syscall.ForkExec(argv[0], argv, &syscall.ProcAttr{
		Env: env, Files: []uintptr{0, said.Fd(), said.Fd()}, Sys: &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}})
	if err != nil {
		return fmt.Errorf("run %s: %w", argv[0], err)
	}
	t := tracer{pid: pid, disk: d, cut: cut, syncs: map[int]func() error{}}
	if err := t.follow(); err != nil {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it has ended, if that is the error
		output, _ := os.ReadFile(said.Name())
		return fmt.Errorf("follow %s: %w\n%s", argv[0], err, output)
	}
	return cut(d)
}

type tracer struct {
	pid   int
	disk  *Disk
	cut   func(*Disk) error
	syncs map[int]func() error // by thread: what its sync makes last once it has returned
}

const (
	options = unix.PTRACE_O_TRACECLONE | unix.PTRACE_O_TRACESYSGOOD | unix.PTRACE_O_EXITKILL
	// Children of other threads are none of ours.
	waiting = unix.WALL | unix.WNOTHREAD
)

func (t *tracer) follow() error {
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(t.pid, &status, waiting, nil); err != nil {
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
			thread, err = syscall.Wait4(-1, &status, waiting, nil)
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
				return ended(status)
			}
		}
	}
}

func ended(status syscall.WaitStatus) error {
	if status.ExitStatus() != 0 {
		return fmt.Errorf("it ended with exit code %d, signal %v", status.ExitStatus(), status.Signal())
	}
	return nil
}

// stopped returns the signal that the thread is to get.
func (t *tracer) stopped(thread int, status syscall.WaitStatus) (signal int, err error) {
	switch s := status.StopSignal(); s {
	case syscall.SIGTRAP | 0x80:
		return 0, t.call(thread)
	case syscall.SIGTRAP, syscall.SIGSTOP: // a new thread, or one that has made it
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
	Number uint64 // at the end of a call: what it returns
	Args   [6]uint64
	_      [2]uint64
}

const (
	getCallInfo = 0x420e // PTRACE_GET_SYSCALL_INFO
	begins      = 1
	ends        = 2
)

func (t *tracer) call(thread int) error {
	var info callInfo
	_, _, errno := syscall.Syscall6(syscall.SYS_PTRACE, getCallInfo, uintptr(thread), unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	if errno == syscall.ESRCH {
		return nil // another thread ends the program
	}
	if errno != 0 {
		return fmt.Errorf("ask for a system call: %w", errno)
	}
	synced := t.syncs[thread]
	switch {
	case info.Op == ends && synced != nil:
		delete(t.syncs, thread)
		if info.Number == 0 {
			return synced()
		}
	case info.Op == begins && (info.Number == syscall.SYS_FSYNC || info.Number == syscall.SYS_FDATASYNC):
		open := fmt.Sprintf("/proc/%d/fd/%d", thread, info.Args[0])
		path, err := os.Readlink(open)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			return nil // the same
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
