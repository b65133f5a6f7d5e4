package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/theseusd/theseus/cmd/theseus/contexts"
)

// New is the outside world as this process has it, for a program of this version.
func New(version string) *App {
	return &App{
		Version: version, Env: os.Getenv, Patience: 5 * time.Second,
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		InTerminal: terminal(os.Stdin) && terminal(os.Stderr), OutTerminal: terminal(os.Stdout), ErrTerminal: terminal(os.Stderr), Size: size,
	}
}

// App is one run of the program: the outside world and what the flags said.
type App struct {
	Version  string
	Env      func(string) string
	Patience time.Duration // how long a read is tried again
	Stdin    io.Reader
	Stdout   io.Writer
	Stderr   io.Writer

	InTerminal, OutTerminal, ErrTerminal bool
	Size                                 func() (columns, rows int) // of the terminal

	// Local returns the context of this host's member, or an empty one. It may be nil.
	Local func() contexts.Context

	flags flags
	typed string // user:password that a person was asked for
}

// terminal reports whether f is a terminal on which a line can be drawn again.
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

// Columns are those that data may take: as many as it likes where no terminal shows it.
func (a *App) Columns() int {
	if !a.OutTerminal {
		return math.MaxInt
	}
	columns, _ := a.Size()
	return columns
}

// Colour reports whether a terminal may be sent colours: https://no-color.org.
func (a *App) Colour() bool { return a.Env("NO_COLOR") == "" }

// Run does what args say of root and answers the exit code.
func (a *App) Run(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetArgs(args)
	root.SetIn(a.Stdin)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	err := root.ExecuteContext(ctx)
	if err != nil && ctx.Err() != nil && !errors.Is(err, context.Canceled) {
		err = ctx.Err() // the interrupt broke something else
	}
	if err != nil && cmp.Or(a.Asked(), formatIn(args, a.Env)) == "json" {
		reportJSON(a.Stderr, err)
	} else {
		Report(a.Stderr, err)
	}
	return ExitCode(err)
}
