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

// variable is set for the process that reaps.
const variable = "THESEUS_REAPER"

// patience is how long processes that were killed may take to end.
const patience = time.Minute

// Reaper is a process that kills the processes of a harness, however the harness ends: normally, by
// a signal, by a test timeout, or with its parent go command.
//
// PR_SET_PDEATHSIG is not enough. The kernel clears it when a binary has capabilities or runs as
// another user, and it does not cover the processes that members start.
type Reaper struct {
	Dir     string // everything temporary of the harness is below
	cmd     *exec.Cmd
	harness io.WriteCloser // its end is the harness's; a line is a directory
}

// StartReaper makes the directory of a harness, whose name begins with name, has it used
// for temporary files from now on, and starts this program once more, with the same
// arguments, as its reaper. It is the first thing that a harness does: in the reaper it does
// not return.
func StartReaper(name string) (*Reaper, error) {
	if os.Getenv(variable) != "" {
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
	r.cmd.Env = append(os.Environ(), variable+"=1")
	r.cmd.Stderr = new(bytes.Buffer)
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // an interrupt that is typed is not for it
	if r.harness, err = r.cmd.StdinPipe(); err == nil {
		err = r.cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the reaper: %w", err), os.Remove(dir))
	}
	go endWithGo(os.Getppid())
	// Other users run executables from there.
	return r, errors.Join(r.Include(dir), os.Chmod(dir, 0o755), os.Setenv("TMPDIR", dir))
}

// Include has a further directory reaped.
func (r *Reaper) Include(dir string) error {
	_, err := fmt.Fprintln(r.harness, dir)
	return err
}

// End reaps: what still runs is killed, and the directories are removed.
func (r *Reaper) End() error {
	err := errors.Join(r.harness.Close(), r.cmd.Wait())
	if err != nil {
		return fmt.Errorf("remove what the tests left: %w: %s", err, r.cmd.Stderr)
	}
	return nil
}

// Leave ends the reaper, and leaves everything as it is.
func (r *Reaper) Leave() error { return errors.Join(r.Include(""), r.cmd.Wait()) }

// endWithGo ends this process once the go command that started it is gone: one
// that is killed leaves its tests running.
func endWithGo(parent int) {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", parent))
	if err != nil || string(name) != "go\n" {
		return
	}
	for range time.Tick(time.Second) {
		if os.Getppid() != parent {
			os.Exit(1)
		}
	}
}

// reap is what the reaper does.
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

// kill kills what runs in dir until there is nothing: some start others again.
func kill(dir string) error {
	for late := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		pids := running(dir)
		if len(pids) == 0 {
			return nil
		}
		for _, pid := range pids {
			syscall.Kill(pid, syscall.SIGKILL) // an error is that it ended, or shows below
		}
		if time.Now().After(late) {
			return fmt.Errorf("processes %v of %s do not end", pids, dir)
		}
	}
}

// running are the processes whose executable is in dir, or that were started with
// a path in it.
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

// unmount unmounts what is mounted in dir, the innermost first.
func unmount(dir string) {
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	lines := strings.Split(string(mounts), "\n")
	for _, line := range slices.Backward(lines) {
		if fields := strings.Fields(line); len(fields) > 4 && strings.HasPrefix(fields[4], dir+"/") {
			syscall.Unmount(fields[4], syscall.MNT_DETACH)
		}
	}
}
