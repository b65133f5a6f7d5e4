package binary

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
)

// The descriptors that a watcher inherits, besides the daemon's standard output and error.
const (
	pidfdFD = 3 // pidfd of the daemon
	readyFD = 4 // socket for the watcher's ready message, and for a standby's begin message
)

const (
	readyLimit   = 10 * time.Second
	readyWatches = "watching"
	readyBusy    = "watched already" // by another watcher of the same attempt
)

// ResumeWatcher starts a watcher from the previous binary if an attempt is open and has none. The daemon calls it at
// startup, and every few seconds during an attempt.
func ResumeWatcher(path string) error {
	a, open, err := AttemptsBeside(path).Attempt()
	if err != nil || !open || watched(path) {
		return err
	}
	adopted := adopt(path, a)
	return errors.Join(adopted, StartWatcher(path, Sidecars{Executable: path}.Previous(), nil)) // no sockets: an older binary may not support them
}

// adopt updates the boot ID of an attempt that began before a reboot, if the new binary is installed. This is
// needed because watchers of earlier releases ignore an attempt from another boot.
func adopt(path string, a Attempt) error {
	boot, err := BootID()
	if err != nil || a.Kernel == boot {
		return err
	}
	if at, err := ImageOf(path); err != nil || at != a.NewImage {
		return err
	}
	a.Kernel = boot
	if err := AttemptsBeside(path).Begin(a); err != nil {
		return fmt.Errorf("continue the attempt after a reboot: %w", err)
	}
	return nil
}

// watched reports whether the attempt has a live watcher, as is normal after an exec. Checking first avoids
// starting two needless processes.
func watched(path string) bool {
	record, err := os.Open(AttemptsBeside(path).Path())
	if err != nil {
		return false
	}
	defer record.Close()
	// A shared lock detects the watcher's exclusive one, and is released when the file is closed.
	return errors.Is(Flock(record, unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// StartWatcher runs the executable at the path code as a watcher of this process, whose own binary is at path. It
// returns once the watcher is monitoring. The watcher keeps sockets open for each daemon that it starts.
func StartWatcher(path, code string, sockets map[string]syscall.Conn) error {
	conn, err := start(path, code, sockets)
	if err == nil {
		err = awaitReady(conn)
	}
	if err != nil {
		return fmt.Errorf("start the watcher: %w", err)
	}
	return nil
}

// start starts a watcher and returns the socket to it. It forks through a short-lived intermediate process,
// so that the watcher cannot become a zombie child of the next image.
func start(path, code string, sockets map[string]syscall.Conn, flags ...string) (conn *os.File, err error) {
	fd, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return nil, fmt.Errorf("open a pidfd for this process: %w", err)
	}
	self := os.NewFile(uintptr(fd), "pidfd")
	defer self.Close()
	held, err := CopySockets(sockets)
	if err != nil {
		return nil, err
	}
	defer CloseSockets(held)
	flags = append(flags, "--detach")
	for conn, err = detach(path, code, self, held, flags); Interrupted(err); {
		conn, err = detach(path, code, self, held, flags)
	}
	return conn, err
}

// detach starts the intermediate process and waits for it to exit.
func detach(path, code string, self *os.File, held map[string]*os.File, flags []string) (*os.File, error) {
	conn, theirs, err := socketPair()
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
		err = waitOrKill(cmd, readyLimit)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// waitOrKill waits for a process to exit, and kills it after limit.
func waitOrKill(cmd *exec.Cmd, limit time.Duration) error {
	late := time.AfterFunc(limit, func() { cmd.Process.Kill() })
	err := cmd.Wait()
	if !late.Stop() && err != nil {
		err = fmt.Errorf("process %d did not end within %s: %w", cmd.Process.Pid, limit, err)
	}
	return err
}

// socketPair returns two connected sockets. Each process sees EOF when the other exits.
func socketPair() (mine, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	return os.NewFile(uintptr(fds[0]), "watcher"), os.NewFile(uintptr(fds[1]), "ready"), nil
}

// command returns the command that runs code as the watcher of process pid.
func command(path, code string, pid int, self, ready *os.File, held map[string]*os.File) (*exec.Cmd, error) {
	cmd := exec.Command(code, "watch", "--binary", path, "--pid", strconv.Itoa(pid))
	cmd.Args[0] = path
	cmd.Env = ChildEnv(os.Environ())
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.ExtraFiles = []*os.File{self, ready}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd, Entrust(cmd, held)
}

// awaitReady waits for the watcher's ready message and closes conn.
func awaitReady(conn *os.File) error {
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(readyLimit)); err != nil {
		return err
	}
	word, err := bufio.NewReader(conn).ReadString('\n')
	switch word {
	case readyWatches + "\n", readyBusy + "\n":
		return nil
	}
	return fmt.Errorf("the watcher did not report ready: %w", err)
}
