package watcher

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/upgrader/binary/attempt"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/filelock"
	"github.com/theseusd/theseus/upgrader/binary/launch"
	"github.com/theseusd/theseus/upgrader/binary/sidecar"
)

// What a watcher finds open: standard output and error of the daemon, and these.
const (
	pidfdFD = 3 // the daemon, from its birth
	readyFD = 4 // one line: the watcher follows, or why it need not; to one that stands by, when to
)

const (
	readyLimit   = 10 * time.Second
	readyWatches = "watching"
	readyBusy    = "watched already" // by another watcher of the same attempt
)

// Resume starts a watcher again if an attempt at replacing the executable at path is open
// and none is alive. The daemon calls it at its start: the kept executable, old code, does
// the watching.
func Resume(path string) error {
	a, open, err := attempt.Beside(path).Attempt()
	if err != nil || !open || watched(path) {
		return err
	}
	adopted := adopt(path, a)
	return errors.Join(adopted, Start(path, sidecar.Files{Executable: path}.Previous(), nil)) // which may not know what to do with sockets
}

// adopt moves an attempt from before a reboot into the current boot, if the new binary is
// installed. The watchers of earlier releases follow no attempt of another boot.
func adopt(path string, a attempt.Attempt) error {
	boot, err := attempt.Boot()
	if err != nil || a.Kernel == boot {
		return err
	}
	if at, err := digest.Of(path); err != nil || at != a.NewImage {
		return err
	}
	a.Kernel = boot
	if err := attempt.Beside(path).Begin(a); err != nil {
		return fmt.Errorf("continue the attempt after a reboot: %w", err)
	}
	return nil
}

// watched reports whether a watcher lives for the attempt at path. The next image goes on
// under that of the image before: to start two processes that only find this out would keep
// it from its work.
func watched(path string) bool {
	record, err := os.Open(attempt.Beside(path).Path())
	if err != nil {
		return false
	}
	defer record.Close()
	// A shared lock is enough to see the watcher's, and is gone with the file.
	return errors.Is(filelock.Take(record, unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// Start has code, an executable, watch this process, which runs the one at path. It returns when
// the watcher follows. The watcher keeps sockets open for each daemon that it starts.
func Start(path, code string, sockets map[string]syscall.Conn) error {
	line, err := start(path, code, sockets)
	if err == nil {
		err = awaitReady(line)
	}
	if err != nil {
		return fmt.Errorf("start the watcher: %w", err)
	}
	return nil
}

// start starts a watcher, and returns the line to it. It goes through a process in between that
// ends at once: the watcher must not become a zombie that the next image knows nothing of.
func start(path, code string, sockets map[string]syscall.Conn, flags ...string) (line *os.File, err error) {
	fd, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return nil, fmt.Errorf("open the own process: %w", err)
	}
	self := os.NewFile(uintptr(fd), "pidfd")
	defer self.Close()
	held, err := launch.Copies(sockets)
	if err != nil {
		return nil, err
	}
	defer launch.Close(held)
	flags = append(flags, "--detach")
	for line, err = detach(path, code, self, held, flags); launch.Interrupted(err); {
		line, err = detach(path, code, self, held, flags)
	}
	return line, err
}

// detach starts the process in between, and waits for its end.
func detach(path, code string, self *os.File, held map[string]*os.File, flags []string) (*os.File, error) {
	line, theirs, err := pair()
	if err != nil {
		return nil, err
	}
	cmd, err := command(path, code, os.Getpid(), self, theirs, held)
	if err == nil {
		cmd.Args = append(cmd.Args, flags...)
		err = cmd.Start()
	}
	theirs.Close()
	if err == nil {
		err = ended(cmd, readyLimit)
	}
	if err != nil {
		line.Close()
		return nil, err
	}
	return line, nil
}

// ended waits for the end of a process, and kills one that takes longer than limit.
func ended(cmd *exec.Cmd, limit time.Duration) error {
	late := time.AfterFunc(limit, func() { cmd.Process.Kill() })
	err := cmd.Wait()
	if !late.Stop() && err != nil {
		err = fmt.Errorf("process %d did not end within %s: %w", cmd.Process.Pid, limit, err)
	}
	return err
}

// pair is a line between two processes: when one of them ends, the other one learns of it.
func pair() (mine, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	return os.NewFile(uintptr(fds[0]), "watcher"), os.NewFile(uintptr(fds[1]), "ready"), nil
}

// command is code as the watcher of process pid.
func command(path, code string, pid int, self, ready *os.File, held map[string]*os.File) (*exec.Cmd, error) {
	cmd := exec.Command(code, "watch", "--binary", path, "--pid", strconv.Itoa(pid))
	cmd.Args[0] = path
	cmd.Env = launch.Env(os.Environ())
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.ExtraFiles = []*os.File{self, ready}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd, launch.Entrust(cmd, held)
}

// awaitReady returns when the watcher follows, and closes the line.
func awaitReady(line *os.File) error {
	defer line.Close()
	if err := line.SetReadDeadline(time.Now().Add(readyLimit)); err != nil {
		return err
	}
	word, err := bufio.NewReader(line).ReadString('\n')
	switch word {
	case readyWatches + "\n", readyBusy + "\n":
		return nil
	}
	return fmt.Errorf("it did not say that it follows this process: %w", err)
}
