package lab

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Process describes a running process.
type Process struct {
	PID  int
	Exe  string // the path it was started from, even if another file is there now
	Args []string
}

// ProcessesIn finds the processes whose executable lies below dir.
func ProcessesIn(dir string) ([]Process, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	var found []Process
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			if p, ok := processIn(dir, pid); ok {
				found = append(found, p)
			}
		}
	}
	return found, nil
}

// processIn returns process pid if its executable is below dir. It returns false for kernel threads, other
// users' processes and exited ones.
func processIn(dir string, pid int) (Process, bool) {
	exe, err := os.Readlink(procPath(pid, "exe"))
	if err != nil || !strings.HasPrefix(exe, dir+"/") {
		return Process{}, false
	}
	line, _ := os.ReadFile(procPath(pid, "cmdline"))
	args := strings.Split(strings.TrimRight(string(line), "\x00"), "\x00")
	return Process{PID: pid, Exe: strings.TrimSuffix(exe, " (deleted)"), Args: args}, true
}

// Runs reports whether p is still running. A process may outlive SIGKILL by a few milliseconds.
func (p Process) Runs() bool {
	_, err := os.Readlink(procPath(p.PID, "exe"))
	return err == nil
}

func procPath(pid int, name string) string {
	return filepath.Join("/proc", strconv.Itoa(pid), name)
}

// Serves reports whether p is the daemon, rather than a watcher or a trial run.
func (p Process) Serves() bool {
	return len(p.Args) < 2 || strings.HasPrefix(p.Args[1], "-")
}

// Image returns the digest of p's running executable as sha256:<hex>.
func (p Process) Image() (string, error) { return FileImage(procPath(p.PID, "exe")) }

// Status returns a field of /proc/PID/status, such as CapEff or RssAnon.
func (p Process) Status(name string) (string, error) {
	path := procPath(p.PID, "status")
	raw, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	for line := range bytes.Lines(raw) {
		if key, value, _ := strings.Cut(string(line), ":"); key == name {
			return strings.TrimSpace(value), nil
		}
	}
	return "", fmt.Errorf("%s has no %s", path, name)
}

// Ended reports whether p has closed all files, and so released its lock on the data directory. Its
// executable disappears from /proc earlier.
func (p Process) Ended() bool {
	state, err := p.Status("State")
	return err != nil || strings.HasPrefix(state, "Z")
}

// CPU returns the user and system time of p and its exited children, in clock ticks of 10 ms.
func (p Process) CPU() (ticks int64, err error) {
	raw, err := os.ReadFile(procPath(p.PID, "stat"))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(raw), ") ") // the process name may contain spaces
	fields := strings.Fields(rest)
	if len(fields) < 15 {
		return 0, fmt.Errorf("%s is too short", procPath(p.PID, "stat"))
	}
	for _, field := range fields[11:15] {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, err
		}
		ticks += n
	}
	return ticks, nil
}

// Signal sends s to p.
func (p Process) Signal(s syscall.Signal) error { return syscall.Kill(p.PID, s) }
