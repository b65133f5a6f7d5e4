package binary

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/localrun"
)

// member is a test daemon with its own binary and data directory.
type member struct {
	testDirs
	t    *testing.T
	path string
	addr string
	own  *Own // the test's view of the daemon's binary
	env  []string
	cmd  *exec.Cmd
	log  *buffer
	died chan struct{}
}

// newMember starts the variant "good 1". Its processes are killed when the test ends.
func newMember(t *testing.T, uid int, caps string, env ...string) *member {
	t.Helper()
	p := newTestDirs(t, uid)
	m := &member{testDirs: p, t: t, path: p.put(t, "theseusd", "good 1", caps), addr: freeAddr(t), env: env, log: &buffer{}}
	m.own = &Own{Path: m.path, Image: image(t, m.path)}
	t.Cleanup(m.cleanUp)
	m.start()
	return m
}

func freeAddr(t *testing.T) string {
	t.Helper()
	kept, err := localrun.ReservePort("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kept.Close() })
	return kept.Name()
}

func (m *member) start() {
	m.t.Helper()
	m.cmd = m.command(m.path, "serve", m.data, m.addr)
	m.cmd.Env = append(m.cmd.Env, m.env...)
	out, in, err := os.Pipe()
	if err != nil {
		m.t.Fatal(err)
	}
	go m.log.fill(out)
	m.cmd.Stdout, m.cmd.Stderr = in, in
	if err := errors.Join(m.cmd.Start(), in.Close()); err != nil {
		m.t.Fatal(err)
	}
	cmd, died := m.cmd, make(chan struct{})
	m.died = died
	go func() { cmd.Wait(); close(died) }()
	m.daemonPID()
}

// ask sends one line to the daemon and returns the response line.
func (m *member) ask(line string) (string, error) {
	c, err := net.Dial("tcp", m.addr)
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(5 * time.Minute))
	fmt.Fprintln(c, line)
	answer, err := bufio.NewReader(c).ReadString('\n')
	answer = strings.TrimSpace(answer)
	if err == nil && strings.HasPrefix(answer, "error: ") {
		err = errors.New(answer)
	}
	return answer, err
}

func (m *member) must(line string) string {
	m.t.Helper()
	answer, err := m.ask(line)
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", line, err, m.log)
	}
	return answer
}

// identity waits until the member responds, and returns its pid, image and CapEff.
func (m *member) identity() (pid int, image, caps string) {
	m.t.Helper()
	until(m.t, "the member answers", func() error {
		answer, err := m.ask("who")
		if err != nil {
			return fmt.Errorf("%w\n%s", err, m.log)
		}
		_, err = fmt.Sscan(answer, &pid, &image, &caps)
		return err
	})
	return pid, image, caps
}

func (m *member) daemonPID() int {
	m.t.Helper()
	pid, _, _ := m.identity()
	return pid
}

// awaitImage waits until the member runs this image.
func (m *member) awaitImage(want string) (pid int, caps string) {
	m.t.Helper()
	until(m.t, "the member becomes "+want, func() error {
		var got string
		pid, got, caps = m.identity()
		if got != want {
			return fmt.Errorf("its image is %s\n%s", got, m.log)
		}
		return nil
	})
	return pid, caps
}

// extract has the daemon's user extract this variant beside the binary.
func (m *member) extract(variant string) (image string) {
	m.t.Helper()
	from := m.put(m.t, "from", variant, "")
	defer os.Remove(from)
	image, err := ImageOf(from)
	if err != nil {
		m.t.Fatal(err)
	}
	m.output(m.t, m.path, "extract", from)
	return image
}

func (m *member) arm(number int, image string) {
	m.t.Helper()
	m.armFor(time.Minute, number, image)
}

func (m *member) armFor(deadline time.Duration, number int, image string) {
	m.t.Helper()
	m.must(fmt.Sprintf("arm %d %s %s", number, image, deadline))
}

// swap ignores the response, because the exec closes the connection.
func (m *member) swap(how string) { m.ask(how) }

func (m *member) verdict() (Verdict, error) {
	v, _, err := m.own.Records().Verdict()
	return v, err
}

func (m *member) attempt() *os.File {
	m.t.Helper()
	f, err := os.Open(m.own.sidecars().Path("attempt"))
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { f.Close() })
	return f
}

// awaitWatcherExit waits until the watcher of this attempt has exited.
func (m *member) awaitWatcherExit(attempt *os.File) {
	m.t.Helper()
	until(m.t, "the watcher ends", func() error {
		if err := Flock(attempt, syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			return fmt.Errorf("it holds the attempt: %w\n%s", err, m.log)
		}
		return nil
	})
}

// processes returns the pids of this member's processes with the subcommand word, or of all if word is "".
func (m *member) processes(word string) (pids []int) {
	all, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, path := range all {
		raw, err := os.ReadFile(path)
		args := bytes.Split(raw, []byte{0})
		if err != nil || string(args[0]) != m.path || len(args) < 2 || word != "" && string(args[1]) != word {
			continue
		}
		if pid, err := strconv.Atoi(strings.Split(path, "/")[2]); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// cleanUp kills the member's processes, watchers first because they would restart the daemon.
func (m *member) cleanUp() {
	for _, word := range []string{"watch", ""} {
		for _, pid := range m.processes(word) {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	until(m.t, "nothing is left running", func() error {
		left := m.processes("")
		for _, pid := range left {
			syscall.Kill(pid, syscall.SIGKILL)
		}
		if len(left) > 0 {
			return fmt.Errorf("processes %v", left)
		}
		return nil
	})
}

// buffer is a log that may be read while it is written.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *buffer) fill(r *os.File) {
	defer r.Close()
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		b.mu.Lock()
		fmt.Fprintln(&b.text, lines.Text())
		b.mu.Unlock()
	}
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
