package watcher

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Continue sends SIGCONT to the watchers of the binary at path. A stopped one would watch nothing, and keep the
// API's port from the next daemon. The signal has no effect on a process that runs.
func Continue(path string) (found bool) {
	prefix := strings.Join([]string{path, "watch", "--binary", path, ""}, "\x00")
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, file := range files {
		line, _ := os.ReadFile(file) // the process may have ended
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err == nil && strings.HasPrefix(string(line), prefix) {
			unix.Kill(pid, unix.SIGCONT)
			found = true
		}
	}
	return found
}
