package binary

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// ContinueWatchers sends SIGCONT to the watchers of the binary at path. A stopped one would watch nothing, and keep the
// API's port from the next daemon. The signal has no effect on a process that runs.
func ContinueWatchers(path string) (found bool) { return len(ContinueKnownWatcher(path, nil)) > 0 }

// ContinueKnownWatcher is like ContinueWatchers, and returns the watchers' PIDs. Given those, it searches all processes only if one of them has ended.
func ContinueKnownWatcher(path string, known []int) []int {
	if found := continueAmong(path, known); len(found) > 0 && len(found) == len(known) {
		return found
	}
	var all []int
	entries, _ := os.ReadDir("/proc") // without it, no watcher could have started
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			all = append(all, pid)
		}
	}
	return continueAmong(path, all)
}

func continueAmong(path string, pids []int) (found []int) {
	prefix := strings.Join([]string{path, "watch", "--binary", path, ""}, "\x00")
	for _, pid := range pids {
		line, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline")) // the process may have ended
		if strings.HasPrefix(string(line), prefix) {
			unix.Kill(pid, unix.SIGCONT)
			found = append(found, pid)
		}
	}
	return found
}
