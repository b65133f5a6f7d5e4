//go:build fault

package crash

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Enabled reports whether crash points are compiled into this build.
const Enabled = true

// Point runs effect. If THESEUS_CRASH is name:before or name:after, the process kills itself there with
// SIGKILL. It first writes a line to the file THESEUS_CRASH_LOG, so that a test can tell that the point was
// reached.
func Point(name string, effect func() error) error {
	if !slices.Contains(slices.Concat(Points(), TurnPoints(), HostTurnPoints(), UndoPoints(), OutagePoints(), HostPoints()), name) {
		panic("crash point " + name + " is not in the table")
	}
	die(name, "before")
	if err := effect(); err != nil {
		return err
	}
	die(name, "after")
	return nil
}

// Arrived marks the "after" side of an effect that does not return, such as exec. The new binary calls it.
func Arrived(name string) { die(name, "after") }

func die(name, when string) {
	at, side, _ := strings.Cut(os.Getenv("THESEUS_CRASH"), ":")
	if at != name || side != when {
		return
	}
	log := os.Getenv("THESEUS_CRASH_LOG")
	if log != "" && !recordCrash(log, name+":"+when) {
		return
	}
	syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// recordCrash records the crash in path. It returns false if an earlier process already did, so that the
// member crashes only once and not after every restart.
func recordCrash(path, point string) bool {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return false
	}
	defer f.Close()
	fmt.Fprintf(f, "%s pid %d\n", point, os.Getpid())
	return f.Sync() == nil
}
