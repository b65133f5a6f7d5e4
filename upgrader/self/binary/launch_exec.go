package binary

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	inheritVariable = "THESEUS_INHERIT"
	inheritVersion  = 1
)

// Handover is the state passed to the next binary across an exec.
type Handover struct {
	Files   map[string]syscall.Conn // listeners and the lock, by name
	Attempt string                  // informational; empty outside an attempt
	Leader  string                  // id of the leader, if known
}

// inheritance is the encoding of a Handover in the environment, as THESEUS_INHERIT. Fds has the listeners (api,
// raft), the lock (lock), the executable that ran (exe, so that the kept binary need not be hashed again), and up
// to 1000 accepted but unread connections (left-0 and so on). The new binary closes descriptors that it does
// not know.
type inheritance struct {
	V       int            `json:"v"`
	Fds     map[string]int `json:"fds"`
	Attempt string         `json:"attempt,omitempty"`
	Leader  string         `json:"leader,omitempty"`
	Restart bool           `json:"restart,omitempty"` // passed to a new process, not across an exec
}

// Exec replaces this process with the binary at path, keeping its arguments, environment, pid and the files
// of h. It returns only on failure; the process is then unchanged, except that it ignores SIGHUP.
func Exec(path string, h Handover) error {
	// Block forks while close-on-exec is off, or a child would inherit the descriptors.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	in := inheritance{V: inheritVersion, Fds: map[string]int{}, Attempt: h.Attempt, Leader: h.Leader}
	defer func() {
		for _, fd := range in.Fds {
			unix.Close(fd)
		}
	}()
	for name, file := range h.Files {
		fd, err := dup(file, unix.F_DUPFD)
		if err != nil {
			return fmt.Errorf("execute %s: pass on %q: %w", path, name, err)
		}
		in.Fds[name] = fd
	}
	raw, err := json.Marshal(in)
	if err != nil {
		return fmt.Errorf("execute %s: %w", path, err)
	}
	env := append(daemonEnv(os.Environ()), inheritVariable+"="+string(raw))
	signal.Ignore(unix.SIGHUP) // stays ignored until the next binary installs a handler
	return fmt.Errorf("execute %s: %w", path, execBusy(path, env))
}

// execBusyLimit is how long execBusy retries. It is generous, because giving up would revert the new build
// permanently.
const execBusyLimit = 10 * time.Second

// execBusy retries on ETXTBSY: a forked child may still have the file open for writing until its own exec.
func execBusy(path string, env []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), execBusyLimit)
	defer cancel()
	for {
		err := syscall.Exec(path, os.Args, env)
		if !errors.Is(err, unix.ETXTBSY) || !Pause(ctx, BusyPause) {
			return err
		}
	}
}

// daemonEnv returns env without the inheritance variable, first-start secrets, and the GOTRACEBACK=none that
// Go sets under file capabilities. The supervisor's variables stay, because the process is the same.
func daemonEnv(env []string) []string {
	var kept []string
	for _, entry := range env {
		name, _, _ := strings.Cut(entry, "=")
		if name != inheritVariable && !isFirstStartSecret(name) && entry != "GOTRACEBACK=none" {
			kept = append(kept, entry)
		}
	}
	return kept
}

// dup duplicates a descriptor with F_DUPFD or F_DUPFD_CLOEXEC. It avoids File().Fd(), which would put the shared
// socket into blocking mode.
func dup(c syscall.Conn, how int) (fd int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return -1, err
	}
	e := raw.Control(func(first uintptr) {
		fd, err = unix.FcntlInt(first, how, 3)
	})
	if e != nil {
		return -1, e
	}
	return fd, err
}
