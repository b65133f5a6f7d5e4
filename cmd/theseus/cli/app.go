package cli

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io"
	"math"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// New returns an App that uses this process's streams and environment.
func New(version string) *App {
	return &App{
		Version: version, Env: os.Getenv, lookUp: os.LookupEnv, Patience: 5 * time.Second,
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		InTerminal: terminal(os.Stdin) && terminal(os.Stderr), OutTerminal: terminal(os.Stdout), ErrTerminal: terminal(os.Stderr), Size: size,
	}
}

// App holds the streams, environment and global flags of one run.
type App struct {
	Version  string
	Env      func(string) string
	Patience time.Duration // how long to retry a read
	Stdin    io.Reader
	Stdout   io.Writer
	Stderr   io.Writer

	InTerminal, OutTerminal, ErrTerminal bool
	Size                                 func() (columns, rows int) // of the terminal

	// ExplainAfter is how long an upload may stand still before the cause is shown. With 0 it is never shown.
	ExplainAfter time.Duration

	// Local returns the context of this host's member, or an empty one. It may be nil.
	Local func() Login

	lookUp func(string) (string, bool) // tells an empty variable from an unset one; may be nil

	flags   flags
	upgrade string // the argument of a command; see TakeUpgrade
	typed   string // user:password entered at the prompt
	// lacksLogin is set if the command has tried this host's member with no setting at all.
	lacksLogin bool
	asHost     bool // the last client has the token of root on this host
}

// terminal reports whether f is a terminal that can redraw a line.
func terminal(f *os.File) bool {
	return os.Getenv("TERM") != "dumb" && term.IsTerminal(int(f.Fd()))
}

func size() (columns, rows int) {
	columns, rows, err := term.GetSize(int(os.Stderr.Fd()))
	if err != nil || columns < 1 || rows < 1 {
		return 80, 24
	}
	return columns, rows
}

// Columns returns the output width, which is unlimited without a terminal.
func (a *App) Columns() int {
	if !a.OutTerminal {
		return math.MaxInt
	}
	columns, _ := a.Size()
	return columns
}

// Colour reports whether a terminal may be sent colours: https://no-color.org.
func (a *App) Colour() bool { return a.Env("NO_COLOR") == "" }

// Run executes root with args and returns the exit code.
func (a *App) Run(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetArgs(args)
	root.SetIn(a.Stdin)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	err := root.ExecuteContext(ctx)
	if err != nil && ctx.Err() != nil && !errors.Is(err, context.Canceled) {
		err = ctx.Err() // err is a side effect of the interrupt
	}
	if a.lacksLogin && as[x509.UnknownAuthorityError](err) {
		err = &noLoginError{err}
	}
	if err != nil && cmp.Or(a.Asked(), formatIn(args, a.Env)) == "json" {
		reportJSON(a.Stderr, err)
	} else {
		report(a.Stderr, a.Columns(), err)
	}
	return ExitCode(err)
}
