// Command theseus operates a Theseus cluster from a terminal or a script.
//
// Data goes to stdout; messages, progress and errors go to stderr. Data is a table on a terminal
// and JSON elsewhere, unless -o selects a format. The exit codes are in cli/exit.go.
//
// root.go builds the command tree. Each group of commands is a package: upgrade, archive, setup, demo, and those
// in internal. All of them use package cli.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	servicecmd "github.com/theseusd/theseus/cmd/theseus/service"
	"github.com/theseusd/theseus/cmd/theseus/setup"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/release"
)

// shutdownTimeout is how long an interrupted command may take to clean up, such as a demo removing its members.
const shutdownTimeout = 20 * time.Second

// versionStamp is set by the linker. The version is parsed from it.
var versionStamp string

func main() {
	if len(os.Args) > 1 && os.Args[1] == "recipe" { // `theseus recipe` runs at each probe, so it skips building the command tree
		os.Exit(driver.Main(servicecmd.Drivers, os.Args[2:]))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() {
		stop() // from now on, a second signal ends the process at once
		time.Sleep(shutdownTimeout)
		os.Exit(cli.ExitCode(context.Canceled)) // force the exit: the command may be blocked writing to a stalled terminal
	})
	a := cli.New(release.StampVersion(versionStamp))
	a.ExplainAfter = 2 * time.Second
	a.Local = func() cli.Login { return setup.LocalMember(setup.ConfigFile) }
	os.Exit(execute(ctx, a, os.Args[1:]))
}

// execute executes the command line and returns the exit code.
func execute(ctx context.Context, a *cli.App, args []string) int {
	return a.Run(ctx, rootCommand(a), args)
}
