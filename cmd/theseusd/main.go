// Command theseusd is one member of a Theseus cluster.
//
//	theseusd [flags]         run the member
//	theseusd --version       print the version, platform and SHA-256 of this binary
//	theseusd check-config    validate the settings without starting a member
//	theseusd repair          skip a log entry that no member can apply
//	theseusd self-check      the trial run: can this binary run this member's state?
//	theseusd watch           follow a daemon through one attempt at a new binary
//	theseusd heal            restore the previous binary if the new one does not start
//	theseusd seed            install this binary for a member's first start
//	theseusd service-helper  switch adopted services as root, for a member that is not root
//	theseusd man             write the manual page
//	theseusd crash-points    list the points a test can kill it at
//
// self-check and watch are called by another theseusd, heal, seed and service-helper by a supervisor,
// not by people; what passes between them is in docs/dev/protocol.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	_ "time/tzdata" // embeds time zones, for maintenance windows on hosts without a zone database

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/internal/kv"
	"github.com/theseusd/theseus/internal/kv/kvfile"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// versionStamp is set by the linker, and version is parsed from it.
var (
	versionStamp string
	version      = release.StampVersion(versionStamp)
)

func main() {
	if filepath.Base(os.Args[0]) == kvfile.Program { // `theseus demo` installs copies of this program as the example service
		kv.Main()
		return
	}
	binary.SurviveHangups()
	binary.RaiseTraceback() // file capabilities make Go hide panics otherwise
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	stderr := newLogQueue(os.Stderr)
	err := run(ctx, os.Args[1:], os.Stdout, stderr)
	if err != nil {
		fmt.Fprintln(stderr, "theseusd:", err)
	}
	stderr.Flush()
	if err != nil {
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout io.Writer, stderr *logQueue) error {
	root := serveCommand(stderr)
	root.AddCommand(checkConfigCommand(), selfCheckCommand(), watchCommand(stderr), healCommand(stderr), seedCommand(), serviceHelperCommand(stderr), repairCommand(), manCommand(), crashPointsCommand())
	root.AddCommand(finishSelfUpgradeCommand(stderr), restoreServicesCommand(stderr), superviseMigrationCommand())
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	return root.ExecuteContext(ctx)
}

func serveCommand(stderr *logQueue) *cobra.Command {
	c := &cobra.Command{
		Use: "theseusd", Short: "Run a member of a Theseus cluster", Long: daemonHelp,
		Args: cobra.NoArgs, SilenceUsage: true, SilenceErrors: true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	show := c.Flags().Bool("version", false, "print the version, platform and SHA-256 of this binary")
	config.DefineFlags(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *show {
			return printVersion(c.OutOrStdout())
		}
		hangups := make(chan os.Signal, 1)
		signal.Notify(hangups, syscall.SIGHUP) // install before reading the configuration, so that no reload is missed
		conf, err := config.Load(c.Flags(), os.LookupEnv)
		if err != nil {
			return err
		}
		return serve(c.Context(), conf, stderr, hangups)
	}
	return c
}

func printVersion(w io.Writer) error {
	image, err := binary.RunningImage()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "theseusd %s %s %s\n", version, platform(), image)
	return err
}

func platform() string { return runtime.GOOS + "/" + runtime.GOARCH }

func crashPointsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "crash-points", Short: "List the crash points available to tests", Hidden: true, Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if !crash.Enabled {
				return errors.New("this build has no crash points: build with TAGS=fault")
			}
			for _, name := range crash.Points() {
				fmt.Fprintln(c.OutOrStdout(), name)
			}
			return nil
		},
	}
}
