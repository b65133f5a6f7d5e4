package unit

import (
	"context"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// Log returns the last 100 lines that the unit's own processes have logged since a time. It returns
// "" on a host without a journal.
func (u Unit) Log(ctx context.Context, since time.Time) string {
	ctx, cancel := context.WithTimeout(ctx, min(u.Timeout, 10*time.Second))
	defer cancel()
	exec.CommandContext(ctx, "journalctl", "--sync").Run() // without a sync, the last lines may be missing
	out, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--no-pager", "--output=cat", "--lines=100",
		"--since=@"+strconv.FormatFloat(float64(since.UnixMicro())/1e6, 'f', 6, 64), "_SYSTEMD_UNIT="+u.Name).Output()
	return string(out)
}

// exitedCleanly reports whether the journal shows that a unit's last run has ended with a success. systemd
// itself forgets that at the restart.
func exitedCleanly(ctx context.Context, name string) bool {
	const succeeded, failed = "MESSAGE_ID=7ad2d189f7e94e70a38c781354912448", "MESSAGE_ID=d9b373ed55a64feb8242e02dbe79a49c"
	out, err := exec.CommandContext(ctx, "journalctl", "--lines=1", "--output=export", "_PID=1", "UNIT="+name, succeeded, failed).Output()
	return err == nil && strings.Contains(string(out), succeeded)
}
