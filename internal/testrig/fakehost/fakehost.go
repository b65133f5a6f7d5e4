// Package fakehost runs a test on an empty host: a child process whose root directory holds only a shell.
// The test supplies the programs, the entries of /proc and the units of systemd, so that code with fixed
// paths cannot reach the real ones.
package fakehost

import (
	"errors"
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
)

// rootVariable names the root directory in the child process.
const rootVariable = "THESEUS_FAKE_HOST"

// Host is the host of one test case.
type Host struct {
	*testing.T
	lastPID int
	calls   string // the file that Calls reads

	mu         sync.Mutex
	units      map[string]Props
	hooks      map[string]func() error
	inhibitors []Inhibitor
	starts     byte // counts the starts of all units
	reloads    int
}

// Run runs a top-level test on a new host.
func Run(t *testing.T, test func(*Host)) {
	Each(t, map[string]struct{}{"host": {}}, func(h *Host, _ struct{}) { test(h) })
}

// Each runs each case of a top-level test on a new host. A test can call it only once.
func Each[C any](t *testing.T, cases map[string]C, test func(*Host, C)) {
	root := os.Getenv(rootVariable)
	if root == "" {
		runChild(t)
		return
	}
	syscall.Umask(0o022)
	libraries, err := exec.Command("ldd", "/bin/sh").Output()
	if err != nil {
		t.Fatal(err)
	}
	files := append(regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1), "/bin/sh")
	if record := os.Getenv("THESEUS_MUTANTS_REACHED"); record != "" { // make mutants appends to this file
		files = append(files, record)
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		// There is no way back, so each root is inside the previous one.
		if err := enter(root, files); err != nil {
			t.Fatal(err)
		}
		root = "/n"
		t.Run(name, func(t *testing.T) {
			h := &Host{T: t, lastPID: FirstPID - 1, calls: "/calls", units: map[string]Props{}, hooks: map[string]func() error{}}
			h.Files("/tmp/", "/usr/bin/", "/run/systemd/", "/dev/null", "/etc/group", "/proc/sys/kernel/random/boot_id=first",
				"/etc/passwd=root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
			h.Files("/proc/1/mountinfo", "/proc/net/tcp", "/proc/net/udp", "/proc/net/route")
			h.Check(os.Chmod("/dev/null", 0o666))
			h.serveSystemd()
			test(h, cases[name])
		})
	}
}

func runChild(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=30m", "-test.failfast="+flag.Lookup("test.failfast").Value.String())
	cmd.Env = append(os.Environ(), rootVariable+"="+t.TempDir()+"/root", "PATH=/usr/bin:/bin", "TMPDIR=/tmp", "GOTMPDIR=", "DBUS_SYSTEM_BUS_ADDRESS=unix:path="+Socket)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// enter changes to a new root directory that has the given files of the current one.
func enter(root string, files []string) error {
	for _, file := range files {
		if err := os.MkdirAll(filepath.Dir(root+file), 0o755); err != nil {
			return err
		}
		// The machine's shell and libraries are copied, so that no test can write to them.
		if own := root == "/n" || file == os.Getenv("THESEUS_MUTANTS_REACHED"); own {
			if err := os.Link(file, root+file); err != nil {
				return err
			}
			continue
		}
		content, err := os.ReadFile(file)
		if err = errors.Join(err, os.WriteFile(root+file, content, 0o755)); err != nil {
			return err
		}
	}
	return errors.Join(syscall.Chroot(root), os.Chdir("/"))
}

// AsNobody runs do without root's privileges.
func (h *Host) AsNobody(do func()) {
	h.Check(syscall.Setresuid(65534, 65534, 0))
	defer func() { h.Check(syscall.Setresuid(0, 0, 0)) }()
	do()
}
