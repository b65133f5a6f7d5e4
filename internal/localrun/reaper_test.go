package localrun

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// role is the variable that makes this test binary act as a harness or as its parent go command.
const role = "REAPER_TEST_ROLE"

func TestMain(m *testing.M) {
	switch os.Getenv(role) {
	case "harness":
		check(playHarness())
	case "go":
		check(playGo())
	default:
		os.Exit(m.Run())
	}
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// playHarness starts a member, prints the pids and the directory, and reads "end" or "leave" from stdin.
func playHarness() error {
	r, err := StartReaper("theseus-reaper-")
	if err != nil {
		return err
	}
	raw, err := os.ReadFile("/bin/sleep")
	if err != nil {
		return err
	}
	path := filepath.Join(os.TempDir(), "member")
	if err := os.WriteFile(path, raw, 0o755); err != nil {
		return err
	}
	member := exec.Command(path, "1000")
	member.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if os.Geteuid() == 0 {
		member.SysProcAttr.Credential = &syscall.Credential{Uid: 65534, Gid: 65534}
	}
	if err := member.Start(); err != nil {
		return err
	}
	go member.Wait()
	fmt.Println(os.Getpid(), member.Process.Pid, r.Dir)
	var word string
	fmt.Scan(&word)
	if word == "leave" {
		return r.Leave()
	}
	return r.End()
}

// playGo runs a harness, as the go command does.
func playGo() error {
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), role+"=harness")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}

// run is a running harness.
type run struct {
	t               *testing.T
	cmd             *exec.Cmd
	stdin           io.Writer
	harness, member int
	dir             string
}

func startHarness(t *testing.T, path, as string) *run {
	t.Helper()
	r := &run{t: t, cmd: exec.Command(path)}
	r.cmd.Env = append(os.Environ(), role+"="+as)
	r.cmd.Stderr = t.Output()
	stdin, err := r.cmd.StdinPipe()
	must(t, err)
	r.stdin = stdin
	out, err := r.cmd.StdoutPipe()
	must(t, err)
	must(t, r.cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	_, err = fmt.Sscan(line, &r.harness, &r.member, &r.dir)
	must(t, err)
	t.Cleanup(func() {
		syscall.Kill(r.harness, syscall.SIGKILL)
		syscall.Kill(r.member, syscall.SIGKILL)
		os.RemoveAll(r.dir)
	})
	return r
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitGone waits until the run's processes and directory are gone.
func (r *run) waitGone() {
	r.t.Helper()
	tick := time.Tick(10 * time.Millisecond)
	for deadline := time.Now().Add(5 * time.Minute); ; <-tick {
		_, err := os.Stat(r.dir)
		if os.IsNotExist(err) && !runs(r.harness) && !runs(r.member) {
			return
		}
		if time.Now().After(deadline) {
			r.t.Fatalf("left: harness %v, member %v, directory %v", runs(r.harness), runs(r.member), err == nil)
		}
	}
}

func runs(pid int) bool {
	exe, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	return err == nil && exe != ""
}

func TestReaper_HarnessKilled(t *testing.T) {
	for _, how := range []syscall.Signal{syscall.SIGKILL, syscall.SIGINT, syscall.SIGTERM} {
		t.Run(how.String(), func(t *testing.T) {
			r := startHarness(t, "/proc/self/exe", "harness")
			must(t, r.cmd.Process.Signal(how))
			r.cmd.Wait()
			r.waitGone()
		})
	}
}

func TestReaper_GoCommandKilled(t *testing.T) {
	self, err := os.Executable()
	must(t, err)
	path := filepath.Join(t.TempDir(), "go") // sets the process name in /proc/PID/comm
	must(t, os.Symlink(self, path))
	r := startHarness(t, path, "go")
	must(t, r.cmd.Process.Kill())
	r.cmd.Process.Wait() // cmd.Wait would wait without a limit for the harness to close stderr
	r.waitGone()
}

func TestReaper_CleansUpUnlessToldToLeave(t *testing.T) {
	r := startHarness(t, "/proc/self/exe", "harness")
	fmt.Fprintln(r.stdin, "end")
	must(t, r.cmd.Wait())
	r.waitGone()

	r = startHarness(t, "/proc/self/exe", "harness")
	fmt.Fprintln(r.stdin, "leave")
	must(t, r.cmd.Wait())
	if _, err := os.Stat(r.dir); err != nil || !runs(r.member) {
		t.Errorf("the member runs: %v, its directory: %v", runs(r.member), err)
	}
}

func TestReaper_MakesRelativeTMPDIRAbsolute(t *testing.T) {
	t.Chdir("/")
	t.Setenv("TMPDIR", "tmp")
	r := startHarness(t, "/proc/self/exe", "harness")
	if !filepath.IsAbs(r.dir) {
		t.Errorf("directory %s is not absolute", r.dir)
	}
	must(t, r.cmd.Process.Kill())
	r.cmd.Wait()
	r.waitGone()
}
