// Package shell runs the commands of a service's manifest as a given user, with limits on time and output. It
// leaves none of their processes running.
package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/scrub"
)

// Command is a line for sh -c.
type Command struct {
	Name    string // for messages, such as "healthy"
	Line    string
	Args    []string // $1 and so on
	Env     Env
	User    User
	Timeout time.Duration
	Setting child.Setting
	// Hidden, if not nil, returns further secrets. It is called only if the command has failed with some output.
	Hidden func() (Env, error)
	// Private is set if receipts and notifications must not show the output. Failure then has it in scrub.Quote.
	Private bool
	// Wordy is set if the command's output is one message with a cause and a remedy. Failure then keeps more of it.
	Wordy bool
	// StdoutLimit is how many bytes of the standard output are kept; 0 is 16 KiB.
	StdoutLimit int
	// Output, if not nil, gets both streams as they are written, with secrets not masked. They then share
	// one pipe, which keeps their order, so Outcome has both as Stdout.
	Output io.Writer
}

// Outcome is how a command ended.
type Outcome struct {
	// Failure is one line with the command's name, its exit status or time limit, and the end of
	// its output, with secrets masked; "" is success.
	Failure  string
	TimedOut bool
	// NoAnswer is set unless the command's own exit status is known: it timed out, was killed, or
	// could not be found or run.
	NoAnswer bool
	// CutOff is set if the command did not end by itself: it timed out, was interrupted, or a signal ended it.
	CutOff bool
	Code   int    // the exit status, unless NoAnswer is set
	Stdout string // the end of the standard output, with secrets not masked
	Stderr string // after a failure, the end of the standard error, with secrets masked
}

// Err returns Failure as an error, or nil if the command succeeded.
func (o Outcome) Err() error {
	if o.Failure == "" {
		return nil
	}
	return errors.New(o.Failure)
}

// guarded is a shell script that runs $0 next to a guard process. The guard kills the whole process group
// when it reads EOF on descriptor 3, which happens when this process exits for any reason.
const guarded = `( (trap '' TERM HUP INT; read -r _ <&3; kill -KILL 0) >/dev/null 2>&1 & ); exec /bin/sh -c "$0" sh "$@" 3<&-`

const (
	grace       = time.Second // from SIGTERM to SIGKILL
	defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// denied matches permission errors, where it matters which user ran the command.
var denied = lazyregexp.New(`(?i)permission denied|operation not permitted`)

// Run runs a command until it exits, its time limit passes, or ctx is done.
func Run(ctx context.Context, c Command) Outcome {
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	stdout, stderr, err := c.run(limited)
	o := Outcome{Stdout: stdout.text}
	var exit *exec.ExitError
	switch {
	case err == nil:
		return o
	case errors.Is(ctx.Err(), context.Canceled):
		o.Failure = c.Name + " was interrupted"
	case limited.Err() != nil:
		limit := c.Timeout
		if ctx.Err() != nil {
			limit = time.Since(began).Round(100 * time.Millisecond)
		}
		o.Failure, o.TimedOut = fmt.Sprintf("%s did not end within %v", c.Name, limit), true
	case errors.As(err, &exit):
		o.Failure = fmt.Sprintf("%s failed (%v)", c.Name, exit)
	default:
		o.Failure = fmt.Sprintf("%s could not be run: %v", c.Name, err)
	}
	o.NoAnswer = exit == nil || exit.ExitCode() < 0 || exit.ExitCode() >= 126 && exit.ExitCode() < 128+32
	o.CutOff = limited.Err() != nil || bySignal(exit)
	if !o.NoAnswer {
		o.Code = exit.ExitCode()
	}
	length := excerptLength
	if c.Wordy {
		length *= 3
	}
	if stdout.text == "" && stderr.text == "" {
		return o
	}
	secrets, err := c.secrets()
	if err != nil {
		o.Failure += " " + Withheld(err)
		return o
	}
	o.Stderr = secrets.maskEnd(stderr)
	if end := excerpt(scrub.Output(secrets.maskEnd(stdout)+"\n"+o.Stderr), length); end != "" {
		if denied.MatchString(end) && c.User.Name != "" {
			o.Failure += " as the user " + c.User.Name
		}
		if c.Private {
			end = scrub.Quote(end)
		}
		o.Failure += ": " + end
	}
	return o
}

func (c Command) secrets() (Env, error) {
	if c.Hidden == nil {
		return c.Env, nil
	}
	hidden, err := c.Hidden()
	return slices.Concat(hidden, c.Env), err
}

// bySignal reports whether a signal has ended sh, or the last program that sh ran. exit may be nil.
func bySignal(exit *exec.ExitError) bool {
	if exit == nil {
		return false
	}
	ofChild := exit.ExitCode() > 128 && exit.ExitCode() <= 128+64
	return exit.ExitCode() < 0 || ofChild
}

func (c Command) run(ctx context.Context) (stdout, stderr output, err error) {
	guard, alive, err := os.Pipe()
	if err != nil {
		return stdout, stderr, err
	}
	defer guard.Close()
	defer alive.Close()
	out, err := newCapture(cmp.Or(c.StdoutLimit, outputLimit), c.Output)
	if err != nil {
		return stdout, stderr, err
	}
	defer func() { stdout = out.finish() }()
	errs, err := newCapture(outputLimit, nil)
	if err != nil {
		return stdout, stderr, err
	}
	defer func() { stderr = errs.finish() }()

	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", guarded, c.Line}, c.Args...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = "/", out.w, errs.w, []*os.File{guard}
	if c.Output != nil {
		cmd.Stderr = out.w
	}
	cmd.Env = append([]string{"PATH=" + cmp.Or(os.Getenv("PATH"), defaultPath), "HOME=" + cmp.Or(c.User.Home, "/"), "USER=" + c.User.Name}, c.Env...)
	end, err := child.Start(cmd, child.Bounds{Grace: grace, User: c.User.credential, Setting: c.Setting})
	if err != nil {
		return stdout, stderr, err
	}
	defer end()
	return stdout, stderr, cmd.Wait()
}

// Excerpt returns the end of a text as one short line without control characters.
func Excerpt(text string) string { return excerpt(text, excerptLength) }

const excerptLength = 300

func excerpt(text string, limit int) string {
	line := []rune(strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r <= ' ' || r >= 0x7f && r < 0xa0 }), " "))
	if len(line) > limit {
		return "..." + string(line[len(line)-limit:])
	}
	return string(line)
}
