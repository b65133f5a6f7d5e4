package binary

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/internal/testrig/needs"
)

// built is the test daemon's binary, without a variant suffix.
var built []byte

func TestMain(m *testing.M) {
	for variable, role := range map[string]func(dir string) error{swapDirEnv: playSwaps, lockDirEnv: holdLock} {
		dir := os.Getenv(variable)
		if dir == "" {
			continue
		}
		if err := role(dir); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	after, err := localrun.StartReaper("theseus-binary-")
	if err == nil {
		out := filepath.Join(after.Dir, "daemon")
		cmd := exec.Command("go", "build", "-tags", "fault", "-ldflags=-s -w", "-o", out, "./testdata/daemon")
		cmd.Env, cmd.Stderr = append(os.Environ(), "CGO_ENABLED=0"), os.Stderr
		if err = cmd.Run(); err == nil {
			built, err = os.ReadFile(out)
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "build the daemon that the tests swap:", err)
		os.Exit(1)
	}
	code := m.Run()
	if err := after.End(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// variantBytes returns the test daemon with "#variant" appended, which selects its behaviour. The kernel
// ignores the suffix.
func variantBytes(variant string) []byte {
	return append(bytes.Clone(built), "#"+variant...)
}

const nobody = 65534

// testDirs is a binary directory and a data directory that every user can reach.
type testDirs struct {
	bin, data string
	uid       int
}

func newTestDirs(t *testing.T, uid int) testDirs {
	t.Helper()
	dir, err := os.MkdirTemp("", "theseus-binary-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	p := testDirs{filepath.Join(dir, "bin"), filepath.Join(dir, "data"), uid}
	for _, d := range []string{dir, p.bin, p.data} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(d, 0o755); err != nil {
			t.Fatal(err)
		}
		p.own(t, d)
	}
	return p
}

func (p testDirs) own(t *testing.T, path string) {
	t.Helper()
	if os.Geteuid() == p.uid {
		return
	}
	needs.Root(t)
	if err := os.Chown(path, p.uid, p.uid); err != nil {
		t.Fatalf("this test acts as an ordinary user and needs root to begin with: %v", err)
	}
}

// put writes a binary of this variant, and runs setcap on it unless caps is empty.
func (p testDirs) put(t *testing.T, name, variant, caps string) string {
	t.Helper()
	path := p.write(t, name, variant)
	setcap(t, caps, path)
	return path
}

func (p testDirs) write(t *testing.T, name, variant string) string {
	t.Helper()
	path := filepath.Join(p.bin, name)
	// Block forks: another test's child would hold the file open for writing, and the file could then not
	// be executed.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, variantBytes(variant), 0o755); err != nil {
		t.Fatal(err)
	}
	p.own(t, path)
	return path
}

func setcap(t *testing.T, caps, path string) {
	t.Helper()
	if caps == "" {
		return
	}
	needs.Root(t)
	if out, err := exec.Command("setcap", caps, path).CombinedOutput(); err != nil {
		t.Fatalf("this test needs root and setcap: %v: %s", err, out)
	}
}

func getcap(t *testing.T, path string) string {
	t.Helper()
	needs.Program(t, "getcap")
	out, err := exec.Command("getcap", path).CombinedOutput()
	if err != nil {
		t.Fatalf("this test needs getcap: %v: %s", err, out)
	}
	return strings.TrimSpace(strings.TrimPrefix(string(out), path))
}

// command returns a command that runs path as the directories' owner.
func (p testDirs) command(path string, args ...string) *exec.Cmd {
	cmd := exec.Command(path, args...)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	if os.Geteuid() != p.uid {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(p.uid), Gid: uint32(p.uid)}}
	}
	return cmd
}

// output runs path as the directories' owner and returns its standard output.
func (p testDirs) output(t *testing.T, path string, args ...string) string {
	t.Helper()
	cmd := p.command(path, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", path, args, err, &stderr)
	}
	return string(out)
}

func image(t *testing.T, path string) string {
	t.Helper()
	got, err := ImageOf(path)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// until polls a condition until it returns nil, and fails the test with the last error after a timeout.
func until(t *testing.T, what string, holds func() error) {
	t.Helper()
	deadline := time.After(5 * time.Minute)
	for {
		err := holds()
		if err == nil {
			return
		}
		select {
		case <-deadline:
			t.Fatalf("%s: %v", what, err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func listing(t *testing.T, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}
