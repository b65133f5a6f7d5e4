package binary

import (
	"os"
	"os/signal"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// SurviveHangups keeps this process running on SIGHUP and SIGPIPE: when its terminal closes, its output has
// no reader, or every theseusd is signalled. Call it first in main. It avoids signal.Ignore, which children
// would inherit.
func SurviveHangups() {
	signal.Notify(make(chan os.Signal, 1), unix.SIGHUP, unix.SIGPIPE)
}

// RaiseTraceback makes a panic print every goroutine. With file capabilities the
// kernel starts a program in secure mode, and Go then prints nothing
// (runtime/security_unix.go sets GOTRACEBACK to none). Call it first in main.
func RaiseTraceback() { debug.SetTraceback("all") }
