package fakehost

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// isolatedVariable is set in the child process of Isolated.
const isolatedVariable = "THESEUS_ISOLATED_HOST"

// Layer holds, in its directory usr, what a test of Isolated has written below /usr.
const Layer = "/run/layer"

// Isolated runs a test or a subtest on a host that has the machine's programs and the fake systemd. In the namespaces
// of a child process, its settings and data are empty, and what it writes stays in memory. The working directory
// remains that of the package. The child gets the named flags of this process.
func Isolated(t *testing.T, test func(*Host), flags ...string) {
	if os.Getenv(isolatedVariable) == "" {
		runIsolated(t, flags)
		return
	}
	const calls = "/run/calls" // the root directory is the machine's, which all isolated hosts share
	h := &Host{T: t, calls: calls, units: map[string]Props{}, hooks: map[string]func() error{}}
	syscall.Umask(0o022)
	h.Check(syscall.Sethostname([]byte("n1")))
	h.Check(syscall.Mount("proc", "/proc", "proc", 0, ""))
	h.Check(syscall.Mount("tmpfs", "/run", "tmpfs", 0, "mode=755"))
	h.Files(Layer+"/usr/", Layer+"/work/", "/run/systemd/", "/run/tmp/", "/run/boot_id=first")
	h.Check(syscall.Mount("overlay", "/usr", "overlay", 0, "lowerdir=/usr,upperdir="+Layer+"/usr,workdir="+Layer+"/work"))
	for _, dir := range []string{"/boot", "/etc", "/opt", "/usr/local", "/var"} {
		h.Check(syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"))
	}
	h.Check(syscall.Mount("/run/boot_id", "/proc/sys/kernel/random/boot_id", "", syscall.MS_BIND, ""))
	h.Files("/etc/passwd=root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n", "/etc/group=root:x:0:\n")
	h.serveSystemd()
	test(h)
}

func runIsolated(t *testing.T, flags []string) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	t.Parallel()
	args := []string{"-test.run=^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$", "-test.timeout=30m"}
	for _, name := range flags {
		args = append(args, "-"+name+"="+flag.Lookup(name).Value.String())
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = []string{isolatedVariable + "=1", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "TMPDIR=/run/tmp",
		"DBUS_SYSTEM_BUS_ADDRESS=unix:path=" + Socket}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS, // Go makes the mounts private
		Cloneflags:   syscall.CLONE_NEWPID,
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
