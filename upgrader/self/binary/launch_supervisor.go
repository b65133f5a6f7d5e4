package binary

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Supervised reports whether a supervisor restarts this process when it dies.
func Supervised() bool { return bySystemd() || parentSupervises() }

// bySystemd reports whether systemd started this process. It prefers SYSTEMD_EXEC_PID, because every
// descendant of a service, such as a terminal, inherits INVOCATION_ID.
func bySystemd() bool {
	if pid, there := os.LookupEnv("SYSTEMD_EXEC_PID"); there {
		return pid == strconv.Itoa(os.Getpid())
	}
	_, there := os.LookupEnv("INVOCATION_ID")
	return there
}

// parentSupervises reports whether the parent is runit, s6 or daemontools, whose run scripts exec the daemon.
func parentSupervises() bool {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", os.Getppid()))
	return err == nil && slices.Contains([]string{"runsv", "s6-supervise", "supervise"}, strings.TrimSpace(string(name)))
}
