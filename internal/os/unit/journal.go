package unit

import (
	"context"
	"math"
	"os/exec"
	"slices"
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

// Messages of systemd about a unit, from its catalog.
const (
	unitSucceeded = "MESSAGE_ID=7ad2d189f7e94e70a38c781354912448"
	unitFailed    = "MESSAGE_ID=d9b373ed55a64feb8242e02dbe79a49c"
	stopJobDone   = "MESSAGE_ID=9d1aaa27d60140bd96365438aad20286"
	stopJobBegun  = "MESSAGE_ID=de5b426a63be47a7b6ac3eaac82e2f6f"
	startJobDone  = "MESSAGE_ID=39f53479d3a045ac8e11786248231fbf"
)

// timedOut is a field of the message unitFailed.
const timedOut = "UNIT_RESULT=timeout"

// lastMessage returns the fields of the latest of these messages about a unit. Without a journal there are none.
func lastMessage(ctx context.Context, name string, messages ...string) []string {
	return lastMessages(ctx, name, 1, messages...)
}

func lastMessages(ctx context.Context, name string, count int, messages ...string) []string {
	args := append([]string{"--boot", "--lines=" + strconv.Itoa(count), "--output=export", "_PID=1", "UNIT=" + name}, messages...)
	out, _ := exec.CommandContext(ctx, "journalctl", args...).Output()
	return strings.Split(string(out), "\n")
}

// endedAsPlanned reports whether the journal shows that one of a unit's last runs has ended with a success, or at its
// RuntimeMaxSec=. systemd itself forgets that at the restart.
func endedAsPlanned(ctx context.Context, p properties, runs int) bool {
	fields := lastMessages(ctx, p.name(), runs, unitSucceeded, unitFailed)
	expired := p.hasRuntimeLimit() && slices.Contains(fields, timedOut)
	return expired || slices.Contains(fields, unitSucceeded)
}

func (p properties) hasRuntimeLimit() bool {
	limit := get[uint64](p, "RuntimeMaxUSec")
	return limit != 0 && limit != math.MaxUint64
}

// endedUnasked reports whether the journal shows the start of an inactive unit, and no later request to stop it.
func endedUnasked(ctx context.Context, name string) bool {
	return slices.Contains(lastMessage(ctx, name, startJobDone, stopJobBegun, stopJobDone), startJobDone)
}
