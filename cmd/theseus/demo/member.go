package demo

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/internal/os/child"
)

const host = "127.0.0.1"

// member is a demo member. It has its own copy of the binary, which an upgrade replaces.
type member struct {
	name, dir     string
	api, raft, kv *os.File // sockets that reserve its ports, and that of the example service
}

func install(dir, name, daemon string) (m *member, err error) {
	m = &member{name: name, dir: filepath.Join(dir, name)}
	for _, port := range []**os.File{&m.api, &m.raft, &m.kv} {
		if *port, err = localrun.ReservePort(host); err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(m.root(), 0o755); err != nil {
		return nil, err
	}
	return m, localrun.CopyProgram(daemon, m.daemon())
}

func (m *member) daemon() string { return filepath.Join(m.dir, "theseusd") }

func (m *member) data(name string) string { return filepath.Join(m.dir, "data", name) }

// root returns the directory that stands for the member's host.
func (m *member) root() string { return filepath.Join(m.dir, "host") }

func (m *member) env() []string { return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.dir} }

func (m *member) endpoint() string { return "https://" + m.api.Name() }

// start starts the daemon in its own session, so that Ctrl-C does not reach it. The demo uses the reaper to
// stop it.
func (m *member) start(key string, more ...string) error {
	log, err := os.Create(filepath.Join(m.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(m.daemon(), append([]string{"--name", m.name, "--data-dir", m.data(""), "--advertise", host,
		"--listen", m.api.Name(), "--raft-listen", m.raft.Name(), "--trusted-key", key, "--service-root", m.root()}, more...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = m.dir, log, log
	cmd.Env = m.env()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", m.name, m.explainNoexec(err))
	}
	go cmd.Wait() // reap the process; its log shows how it ended
	return nil
}

// explainNoexec explains a start error caused by a directory that does not allow execution.
func (m *member) explainNoexec(err error) error {
	if errors.Is(err, unix.EACCES) && child.Noexec(m.dir) {
		return fmt.Errorf("%w: its file system is mounted noexec; set TMPDIR to a directory from which programs may run", err)
	}
	return err
}

// lastLine returns the last line of the member's log, for timeout errors.
func (m *member) lastLine() string {
	raw, err := os.ReadFile(filepath.Join(m.dir, "log"))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(raw)), "\n")
	return lines[len(lines)-1]
}
