package e2e

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// exported matches the variables that `theseus demo` prints.
var exported = regexp.MustCompile(`(THESEUS_[A-Z_]+)='?([^' ]+)`)

// The demo reverts a bad build and installs a good one, of the example service and of Theseus, without client
// errors. It leaves nothing behind.
func TestDemo(t *testing.T) {
	t.Parallel()
	tryDemo(t, binaries(t, v100))
}

// tryDemo runs the demo of the programs in dir, and upgrades to each of its packages.
func tryDemo(t *testing.T, dir string) {
	demo := exec.CommandContext(testContext(t), filepath.Join(dir, "theseus"), "demo")
	demo.Cancel = func() error { return demo.Process.Signal(syscall.SIGINT) }
	demo.Stderr = t.Output()
	said, err := demo.StdoutPipe()
	check(t, err)
	check(t, demo.Start())
	lines := bufio.NewScanner(said)
	var env, packages []string
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ctrl-C") {
		if strings.HasSuffix(lines.Text(), ".zip") {
			packages = append(packages, strings.TrimSpace(lines.Text()))
		}
		for _, v := range exported.FindAllStringSubmatch(lines.Text(), -1) {
			env = append(env, v[1]+"="+v[2])
		}
	}
	if len(packages) != 4 {
		t.Fatalf("the demo names the packages %q", packages)
	}

	run := func(args ...string) (string, error) {
		return lab.Output(testContext(t), dir, env, filepath.Join(dir, "theseus"), append([]string{"system", "upgrade"}, args...)...)
	}
	for i, reason := range []string{"start failed", "died 3 times"} {
		bad, good := packages[2*i], packages[2*i+1]
		out, err := run(bad, "--soak", "0", "--probation", "1s")
		if err == nil || !strings.Contains(out+err.Error(), reason) {
			t.Errorf("%s: %v\n%s", bad, err, out)
		}
		must[string](t)(run("unstage"))
		t.Log(must[string](t)(run(good, "--soak", "0", "--probation", "1s")))
	}

	check(t, demo.Cancel())
	end, err := io.ReadAll(said)
	check(t, err)
	check(t, demo.Wait())
	if !strings.Contains(string(end), " writes, 0 failed") {
		t.Errorf("unexpected ending: %q", end)
	}
	for _, v := range env {
		if at, is := strings.CutPrefix(v, "THESEUS_CA_CERT="); is {
			if _, err := os.Stat(at); !os.IsNotExist(err) {
				t.Errorf("%s is left: %v", at, err)
			}
		}
	}
}

func TestDemo_NoexecDirectory(t *testing.T) {
	t.Parallel()
	_, err := lab.Output(testContext(t), binaries(t, v100), []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir()},
		"unshare", "--mount", "sh", "-ec", `mount -t tmpfs -o noexec tmpfs "$TMPDIR"; exec ./theseus demo`)
	if err == nil || !strings.Contains(err.Error(), "mounted noexec; set TMPDIR") {
		t.Errorf("unexpected result: %v", err)
	}
}
