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

// exported are the variables that `theseus demo` says to set.
var exported = regexp.MustCompile(`(THESEUS_[A-Z_]+)='?([^' ]+)`)

// The cluster of `theseus demo` puts a bad build back and takes a good one, and its clients
// notice neither. Nothing is left of it.
func TestTheDemoOfAReleaseTakesItsTwoPackagesAndNoRequestFails(t *testing.T) {
	t.Parallel()
	dir := releaseDir(t, lab.Build{Version: "1.1.0", Fault: "exit-early"}, v110)
	demo := exec.CommandContext(within(t), filepath.Join(dir, "theseus"), "demo")
	demo.Cancel = func() error { return demo.Process.Signal(syscall.SIGINT) }
	demo.Stderr = t.Output()
	said, err := demo.StdoutPipe()
	check(t, err)
	check(t, demo.Start())
	lines := bufio.NewScanner(said)
	var env []string
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ctrl-C") {
		for _, v := range exported.FindAllStringSubmatch(lines.Text(), -1) {
			env = append(env, v[1]+"="+v[2])
		}
	}

	run := func(args ...string) (string, error) {
		return lab.Output(within(t), dir, env, filepath.Join(dir, "theseus"), append([]string{"system", "upgrade"}, args...)...)
	}
	out, err := run("demo/1.zip", "--soak", "0", "--probation", "1s")
	if err == nil || !strings.Contains(out+err.Error(), "died 3 times") {
		t.Errorf("the bad build: %v\n%s", err, out)
	}
	_, err = run("unstage")
	check(t, err)
	out, err = run("demo/2.zip", "--soak", "0", "--probation", "1s")
	check(t, err)
	t.Log(out)

	check(t, demo.Cancel())
	end, err := io.ReadAll(said)
	check(t, err)
	check(t, demo.Wait())
	if !strings.Contains(string(end), " writes, 0 failed") {
		t.Errorf("it ends with %q", end)
	}
	for _, v := range env {
		if at, is := strings.CutPrefix(v, "THESEUS_CA_CERT="); is {
			if _, err := os.Stat(at); !os.IsNotExist(err) {
				t.Errorf("%s is left: %v", at, err)
			}
		}
	}
}

func TestTheDemoSaysThatNothingCanRunWhereItIs(t *testing.T) {
	t.Parallel()
	_, err := lab.Output(within(t), releaseDir(t), []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir()},
		"unshare", "--mount", "sh", "-ec", `mount -t tmpfs -o noexec tmpfs "$TMPDIR"; exec ./theseus demo`)
	if err == nil || !strings.Contains(err.Error(), "mounted noexec; set TMPDIR") {
		t.Errorf("it says %v", err)
	}
}

// releaseDir is a directory as `make release` makes it, with packages of these builds.
func releaseDir(t *testing.T, builds ...lab.Build) (dir string) {
	t.Helper()
	dir = t.TempDir()
	check(t, os.Mkdir(filepath.Join(dir, "demo"), 0o755))
	for _, name := range []string{"theseusd", "theseus"} { // a program that is started through a link has the path of its file
		check(t, lab.CopyFile(filepath.Join(binaries(t, v100), name), filepath.Join(dir, name)))
	}
	check(t, os.Symlink(key(t, "release")+".pub", filepath.Join(dir, "demo", "demo.pub")))
	for i, b := range builds {
		check(t, os.Symlink(fullArchive(t, b), filepath.Join(dir, "demo", []string{"1.zip", "2.zip"}[i])))
	}
	return dir
}
