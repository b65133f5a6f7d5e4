package localrun

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// reaperEnv is set in the environment of the reaper process.
const reaperEnv = "THESEUS_REAPER"

// killTimeout is how long killed processes may take to exit.
const killTimeout = time.Minute

// Reaper is a process that kills the processes of a harness, however the harness ends: normally, by
// a signal, by a test timeout, or with its parent go command.
//
// PR_SET_PDEATHSIG is not enough. The kernel clears it when a binary has capabilities or runs as
// another user, and it does not cover the processes that members start.
type Reaper struct {
	Dir     string // holds all temporary files of the harness
	cmd     *exec.Cmd
	harness io.WriteCloser // one directory per line; EOF means that the harness has exited
}

// StartReaper creates a temporary directory with the prefix name, sets TMPDIR to it, and starts this binary
// again, with the same arguments, as the reaper. A harness must call it first: in the reaper process it does
// not return.
func StartReaper(name string) (*Reaper, error) {
	if os.Getenv(reaperEnv) != "" {
		reap(os.Stdin)
	}
	dir, err := os.MkdirTemp("", name)
	if err != nil {
		return nil, err
	}
	if dir, err = filepath.Abs(dir); err != nil { // members have working directories of their own
		return nil, err
	}
	r := &Reaper{Dir: dir, cmd: exec.Command("/proc/self/exe", os.Args[1:]...)}
	r.cmd.Env = append(os.Environ(), reaperEnv+"=1")
	r.cmd.Stderr = new(bytes.Buffer)
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // so that Ctrl-C does not reach it
	if r.harness, err = r.cmd.StdinPipe(); err == nil {
		err = r.cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the reaper: %w", err), os.Remove(dir))
	}
	exitWithGo(os.Getppid())
	// Make dir readable for all, because other users run executables from it.
	return r, errors.Join(r.Include(dir), os.Chmod(dir, 0o755), os.Setenv("TMPDIR", dir))
}

// Include adds a directory for the reaper to clean up.
func (r *Reaper) Include(dir string) error {
	_, err := fmt.Fprintln(r.harness, dir)
	return err
}

// End kills the remaining processes and removes the directories.
func (r *Reaper) End() error {
	err := errors.Join(r.harness.Close(), r.cmd.Wait())
	if err != nil {
		return fmt.Errorf("clean up after the tests: %w: %s", err, r.cmd.Stderr)
	}
	return nil
}

// Leave stops the reaper without cleaning up.
func (r *Reaper) Leave() error { return errors.Join(r.Include(""), r.cmd.Wait()) }

// exitWithGo makes this process exit once the parent go command is gone. A killed go command leaves its tests running.
// It reads the parent's name before it returns, because a dead parent has none.
func exitWithGo(parent int) {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", parent))
	if err != nil || string(name) != "go\n" {
		return
	}
	go func() {
		for range time.Tick(time.Second) {
			if os.Getppid() != parent {
				os.Exit(1)
			}
		}
	}()
}

// reap is the main function of the reaper process.
func reap(harness io.Reader) {
	var dirs []string
	for lines := bufio.NewScanner(harness); lines.Scan(); {
		if lines.Text() == "" {
			os.Exit(0)
		}
		dirs = append(dirs, lines.Text())
	}
	var errs []error
	for _, dir := range dirs {
		errs = append(errs, kill(dir))
		unmount(dir)
		errs = append(errs, os.RemoveAll(dir))
	}
	if err := errors.Join(errs...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// kill kills the processes of dir. It repeats until none is left, because one process may restart another.
func kill(dir string) error {
	for deadline := time.Now().Add(killTimeout); ; time.Sleep(10 * time.Millisecond) {
		pids := running(dir)
		if len(pids) == 0 {
			return nil
		}
		for _, pid := range pids {
			syscall.Kill(pid, syscall.SIGKILL) // on failure the process has exited, or is reported below
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("processes %v of %s did not exit", pids, dir)
		}
	}
}

// running returns the processes whose executable or arguments are paths in dir.
func running(dir string) (pids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		var pid int
		if _, err := fmt.Sscan(e.Name(), &pid); err != nil || pid == os.Getpid() {
			continue
		}
		exe, _ := os.Readlink("/proc/" + e.Name() + "/exe")
		args, _ := os.ReadFile("/proc/" + e.Name() + "/cmdline")
		if strings.HasPrefix(exe, dir+"/") || bytes.Contains(args, []byte(dir+"/")) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// unmount removes the mounts below dir, innermost first.
func unmount(dir string) {
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	lines := strings.Split(string(mounts), "\n")
	for _, line := range slices.Backward(lines) {
		if fields := strings.Fields(line); len(fields) > 4 && strings.HasPrefix(fields[4], dir+"/") {
			syscall.Unmount(fields[4], syscall.MNT_DETACH)
		}
	}
}
