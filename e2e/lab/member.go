package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/theseusd/theseus/internal/localrun"
)

// Member is one member of a cluster, with its own directory and copy of the binaries. Its process changes
// when a watcher restarts it.
type Member struct {
	Name string
	API  string // host:port
	Raft string
	Dir  string
	Args []string // additional flags
	Env  []string
	User *syscall.Credential // nil: the harness's user
	// Under is a command prefix that execs the daemon, for example to enter a namespace.
	Under []string
	// Editable omits --data-dir and --advertise, so that a configuration file can set them.
	Editable bool

	ports     []*os.File   // reserved ports
	daemonPID atomic.Int64 // cached PID of the daemon
}

// Bin and Data return m's binary and data directories.
func (m *Member) Bin() string  { return filepath.Join(m.Dir, "bin") }
func (m *Member) Data() string { return filepath.Join(m.Dir, "data") }

// Binary returns the path of m's theseusd.
func (m *Member) Binary() string { return filepath.Join(m.Bin(), "theseusd") }

// Log returns the path of m's log file.
func (m *Member) Log() string { return filepath.Join(m.Dir, "log") }

// Endpoint returns the URL of m's API.
func (m *Member) Endpoint() string { return "https://" + m.API }

// assignAddresses assigns m's addresses on host. An apiPort of 0 picks a free port.
func (m *Member) assignAddresses(host string, apiPort int) error {
	raft, err := localrun.ReservePort(host)
	if err != nil {
		return err
	}
	m.Raft, m.ports = raft.Name(), []*os.File{raft}
	if apiPort != 0 {
		m.API = net.JoinHostPort(host, strconv.Itoa(apiPort))
		return nil
	}
	api, err := localrun.ReservePort(host)
	if err != nil {
		return err
	}
	m.API, m.ports = api.Name(), append(m.ports, api)
	return nil
}

// install gives m its directories and the binaries in from.
func (m *Member) install(from string) error {
	for _, dir := range []string{m.Dir, m.Bin(), m.Data()} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	if err := errors.Join(CopyFile(filepath.Join(from, "theseusd"), m.Binary()), m.installCLI(from)); err != nil {
		return fmt.Errorf("install %s: %w", m.Name, err)
	}
	return m.chownAll()
}

// installCLI links the CLI, which saves writing over 30 MiB for each member. A member of another user, or on another
// file system, gets a copy.
func (m *Member) installCLI(dir string) error {
	from, to := filepath.Join(dir, "theseus"), filepath.Join(m.Bin(), "theseus")
	if m.User == nil && os.Link(from, to) == nil {
		return nil
	}
	return CopyFile(from, to)
}

// chownAll changes the owner of m's files to its user. This clears file capabilities.
func (m *Member) chownAll() error {
	return filepath.WalkDir(m.Dir, func(path string, _ os.DirEntry, err error) error {
		return errors.Join(err, m.chown(path))
	})
}

// chown changes the owner of one file to m's user.
func (m *Member) chown(path string) error {
	if m.User == nil {
		return nil
	}
	return os.Lchown(path, int(m.User.Uid), int(m.User.Gid))
}

// CopyFile copies a file so that the copy can be executed immediately.
func CopyFile(from, to string) error { return localrun.CopyProgram(from, to) }

// Start starts the process without waiting. If the member is already running, the new process exits.
func (m *Member) Start() error {
	log, err := os.OpenFile(m.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	line := slices.Concat(m.Under, []string{m.Binary()}, m.Flags())
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir = m.Dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.Dir}, m.Env...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: m.User}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", m.Name, err)
	}
	go cmd.Wait() // reaps it; the log shows how it ended
	return nil
}

// Flags returns the command line flags of m's theseusd.
func (m *Member) Flags() []string {
	host, _, _ := strings.Cut(m.API, ":")
	flags := []string{"--name", m.Name, "--listen", m.API, "--raft-listen", m.Raft}
	if !m.Editable {
		flags = append(flags, "--data-dir", m.Data(), "--advertise", host)
	}
	return append(flags, m.Args...)
}

// Processes returns all processes that run a binary of m, including watchers.
func (m *Member) Processes() ([]Process, error) { return ProcessesIn(m.Bin()) }

// Daemon returns the serving process, if any. A newly forked child looks the same until it execs.
func (m *Member) Daemon() (Process, bool) {
	// Try the cached PID first: scanning all processes of a busy machine is expensive.
	if p, runs := processIn(m.Bin(), int(m.daemonPID.Load())); runs && p.Serves() {
		return p, true
	}
	all, err := m.Processes()
	all = slices.DeleteFunc(all, func(p Process) bool { return !p.Serves() })
	i := slices.IndexFunc(all, func(p Process) bool {
		parent, err := p.Status("PPid")
		return err == nil && !slices.ContainsFunc(all, func(other Process) bool { return strconv.Itoa(other.PID) == parent })
	})
	if err != nil || i < 0 {
		return Process{}, false
	}
	m.daemonPID.Store(int64(all[i].PID))
	return all[i], true
}

// Signal sends s to m's daemon.
func (m *Member) Signal(s syscall.Signal) error {
	p, runs := m.Daemon()
	if !runs {
		return fmt.Errorf("signal %s: it is not running", m.Name)
	}
	return p.Signal(s)
}

// Stop sends SIGTERM to the daemon and waits until all of m's processes have exited.
func (m *Member) Stop(ctx context.Context) error {
	if err := m.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	return Until(ctx, m.Name+" to stop", m.Gone)
}

// Kill kills all of m's processes, watchers first so that they cannot restart the daemon.
func (m *Member) Kill(ctx context.Context) error { return KillBelow(ctx, m.Name, m.Bin()) }

// KillBelow ends every process whose executable lies below dir.
func KillBelow(ctx context.Context, name, dir string) error {
	return Until(ctx, name+" to be gone", func() (bool, error) {
		all, err := ProcessesIn(dir)
		slices.SortFunc(all, func(a, b Process) int { return killOrder(a) - killOrder(b) })
		for _, p := range all {
			err = errors.Join(err, p.Signal(syscall.SIGKILL))
		}
		return err == nil && len(all) == 0, err
	})
}

func killOrder(p Process) int {
	if p.Serves() {
		return 1
	}
	return 0
}

// Gone reports whether all of m's processes have exited.
func (m *Member) Gone() (bool, error) {
	all, err := m.Processes()
	return err == nil && len(all) == 0, err
}

// Ready reports whether m answers /readyz with 200. Otherwise the error has the response.
func (m *Member) Ready(ctx context.Context) (bool, error) {
	ca, err := Trust(filepath.Join(m.Data(), "tls", "ca.pem"))
	if err != nil {
		return false, err
	}
	c, err := Dial(ctx, m.API, ca)
	if err != nil {
		return false, err
	}
	defer c.Close()
	a, err := c.Do(ctx, Request{Method: "GET", Path: "/readyz"})
	if err != nil {
		return false, err
	}
	if a.Status != http.StatusOK {
		return false, fmt.Errorf("%s: %w", m.Name, a.Problem())
	}
	return true, nil
}

// AwaitReady waits until m is ready.
func (m *Member) AwaitReady(ctx context.Context) error {
	return Until(ctx, m.Name+" to be ready", func() (bool, error) { return m.Ready(ctx) })
}

// Capabilities returns getcap's output for m's binary.
func (m *Member) Capabilities(ctx context.Context) (string, error) {
	out, err := Output(ctx, "", nil, "getcap", m.Binary())
	_, caps, _ := strings.Cut(strings.TrimSpace(out), " ")
	return caps, err
}

// LogTail returns the last lines of m's log.
func (m *Member) LogTail(lines int) string {
	raw, err := os.ReadFile(m.Log())
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimRight(string(raw), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
