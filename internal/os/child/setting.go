package child

import (
	"fmt"
	"os/exec"
	"strconv"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Setting is what a command gets in place of the settings that it would inherit from this process.
type Setting struct {
	View  View
	Umask *int
	// Rlimits holds soft and hard limits by a name such as "nofile". As under systemd, a hard limit that cannot be
	// raised stays as it is.
	Rlimits map[string]unix.Rlimit
}

// Resources are the constants of the resource limits, by their names in prlimit(1).
var Resources = map[string]int{
	"as": unix.RLIMIT_AS, "core": unix.RLIMIT_CORE, "cpu": unix.RLIMIT_CPU, "data": unix.RLIMIT_DATA,
	"fsize": unix.RLIMIT_FSIZE, "locks": unix.RLIMIT_LOCKS, "memlock": unix.RLIMIT_MEMLOCK,
	"msgqueue": unix.RLIMIT_MSGQUEUE, "nice": unix.RLIMIT_NICE, "nofile": unix.RLIMIT_NOFILE,
	"nproc": unix.RLIMIT_NPROC, "rss": unix.RLIMIT_RSS, "rtprio": unix.RLIMIT_RTPRIO, "rttime": unix.RLIMIT_RTTIME,
	"sigpending": unix.RLIMIT_SIGPENDING, "stack": unix.RLIMIT_STACK,
}

// enter applies the view and the umask to the calling thread, which must never run another goroutine.
func (s Setting) enter() error {
	if err := s.View.enter(); err != nil {
		return err
	}
	if s.Umask == nil {
		return nil
	}
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return fmt.Errorf("give the command a umask of its own: %w", err)
	}
	unix.Umask(*s.Umask)
	return nil
}

// raising guards this process's hard limits while they are raised for a command.
var raising sync.Mutex

// start is cmd.Start with the resource limits. Go runs no code between fork and exec, so prlimit(1) sets them. It
// runs as the command's user, who cannot raise a hard limit, so this process raises its own for the moment of the fork.
func (s Setting) start(cmd *exec.Cmd) error {
	if len(s.Rlimits) == 0 {
		return cmd.Start()
	}
	program, err := exec.LookPath("prlimit")
	if err != nil {
		return fmt.Errorf("set the command's resource limits: %w: install util-linux", err)
	}
	raising.Lock()
	defer raising.Unlock()
	args := []string{program}
	for name, want := range s.Rlimits {
		var own unix.Rlimit
		if err := unix.Getrlimit(Resources[name], &own); err != nil {
			return err
		}
		if want.Max > own.Max {
			if setOwnLimit(Resources[name], unix.Rlimit{Cur: own.Cur, Max: want.Max}) {
				defer setOwnLimit(Resources[name], own)
			} else {
				want = unix.Rlimit{Cur: min(want.Cur, own.Max), Max: own.Max}
			}
		}
		args = append(args, "--"+name+"="+limitText(want.Cur)+":"+limitText(want.Max))
	}
	cmd.Args = append(append(args, "--", cmd.Path), cmd.Args[1:]...)
	cmd.Path = program
	return cmd.Start()
}

// setOwnLimit avoids unix.Setrlimit, after which Go would no longer give other children their usual number of files.
func setOwnLimit(resource int, limit unix.Rlimit) (ok bool) {
	_, _, errno := unix.RawSyscall6(unix.SYS_PRLIMIT64, 0, uintptr(resource), uintptr(unsafe.Pointer(&limit)), 0, 0, 0)
	return errno == 0
}

func limitText(limit uint64) string {
	if limit == unix.RLIM_INFINITY {
		return "unlimited"
	}
	return strconv.FormatUint(limit, 10)
}
