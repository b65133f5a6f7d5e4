package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/text/scrub"
)

// This file runs a migration's process, enforces its limits, and speaks its line protocol. A
// migration writes these lines to standard output:
//
//	log TEXT                      a line for the job's log
//	checkpoint DONE TOTAL TOKEN   progress; the next attempt may resume at TOKEN
//	estimate ITEMS COMMITS        the items to migrate, and the writes that this takes
//
// After a checkpoint the migration waits for the line "go" on standard input, which confirms that
// the checkpoint is stored. The wait can be long if the migration is paused or throttled. Exit
// status 0 means success; otherwise the end of standard error gives the reason. The variable
// THESEUS_CHECKPOINT holds the TOKEN to resume at, or "" for the beginning.

const (
	lineLimit   = 4 << 10         // bytes of a line
	stderrLimit = 1 << 10         // bytes kept from the start and from the end of standard error
	stopLimit   = 2 * time.Second // from SIGTERM to SIGKILL
	niceness    = 10
	openFiles   = 1024
)

// Checkpoint is a migration's progress.
type Checkpoint struct {
	Done, Total int64
	Token       string // where the next attempt begins
}

// Program is one migration to run.
type Program struct {
	Path string
	Args []string
	Env  []string // the whole environment except THESEUS_CHECKPOINT
	Dir  string

	Files    *child.Files  // file access; nil means that of this process
	Polite   bool          // run at a lower priority
	Memory   int64         // data size limit in bytes; 0 means none
	Deadline time.Duration // timeout of this run, excluding time in Keep; 0 means none

	// Log, Keep and Estimate are called sequentially. Keep returns once the checkpoint is stored and the
	// migration may continue; an error ends the run. If a callback is nil, the corresponding line is a
	// protocol error.
	Log      func(text string)
	Keep     func(ctx context.Context, c Checkpoint) error
	Estimate func(e Estimate)
}

// Estimate is how much a migration has to do.
type Estimate struct{ Items, Commits int64 }

// Run runs the migration from the checkpoint with the given token. The migration and its children are
// killed when Run returns, or when this process exits for any reason.
func (p Program) Run(ctx context.Context, from string) error {
	ctx, limit := p.limited(ctx)
	defer limit.stop()
	err := p.run(ctx, limit, from)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// deadline ends a run that has worked for too long. The zero value never does.
type deadline struct {
	timer *time.Timer
	end   context.CancelCauseFunc
	left  time.Duration
	since time.Time
}

func (p Program) limited(ctx context.Context) (context.Context, *deadline) {
	if p.Deadline <= 0 {
		return ctx, &deadline{}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	d := &deadline{end: cancel, left: p.Deadline, since: time.Now()}
	d.timer = time.AfterFunc(p.Deadline, func() { cancel(fmt.Errorf("it took longer than its deadline of %s", p.Deadline)) })
	return ctx, d
}

// pause stops the clock until resume is called.
func (d *deadline) pause() {
	if d.timer != nil && d.timer.Stop() {
		d.left -= time.Since(d.since)
	}
}

func (d *deadline) resume() {
	if d.timer != nil {
		d.since = time.Now()
		d.timer.Reset(max(d.left, 0))
	}
}

func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
		d.end(nil)
	}
}

func (p Program) run(ctx context.Context, limit *deadline, from string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stderr := child.Keep(stderrLimit)
	cmd := exec.CommandContext(ctx, p.Path, p.Args...)
	cmd.Env, cmd.Dir, cmd.Stderr = append(p.Env, "THESEUS_CHECKPOINT="+from), p.Dir, stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	end, err := child.Start(cmd, child.Bounds{Grace: stopLimit, Files: p.Files, Limits: p.limits()})
	if err != nil {
		return fmt.Errorf("start it: %w", err)
	}
	defer end()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(2*stopLimit, func() { out.Close() }) })() // a child that left the process group may keep the pipe open forever
	if err := p.serveProtocol(ctx, limit, out, in); err != nil {
		cancel(err)
	}
	err = cmd.Wait()
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	if err != nil {
		return fmt.Errorf("%w%s", err, scrub.Output(stderr.String()))
	}
	return nil
}

func (p Program) limits() *child.Limits {
	l := &child.Limits{Resources: map[int]uint64{unix.RLIMIT_NOFILE: openFiles, unix.RLIMIT_CORE: 0}}
	if p.Memory > 0 {
		l.Resources[unix.RLIMIT_DATA] = uint64(p.Memory)
	}
	if p.Polite {
		l.Nice = niceness
	}
	return l
}

// serveProtocol reads the migration's output until EOF, and acknowledges its checkpoints.
func (p Program) serveProtocol(ctx context.Context, limit *deadline, out io.Reader, in io.WriteCloser) error {
	defer in.Close()
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, lineLimit)
	for lines.Scan() {
		word, rest, _ := strings.Cut(lines.Text(), " ")
		switch {
		case word == "log" && p.Log != nil:
			p.Log(rest)
		case word == "estimate" && p.Estimate != nil:
			e, err := parseEstimate(rest)
			if err != nil {
				return err
			}
			p.Estimate(e)
		case word == "checkpoint" && p.Keep != nil:
			c, err := parseCheckpoint(rest)
			if err != nil {
				return err
			}
			limit.pause()
			if err := p.Keep(ctx, c); err != nil {
				return err
			}
			limit.resume()
			if _, err := io.WriteString(in, "go\n"); err != nil {
				return nil // the migration did not wait for the reply; its exit status will say why
			}
		default:
			return fmt.Errorf("it wrote %q, which is not allowed now by the migration protocol", brief(lines.Text()))
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("it wrote a line of more than %d bytes", lineLimit)
	}
	return nil // the migration closed its output; its exit status decides the result
}

func parseCheckpoint(text string) (c Checkpoint, err error) {
	fields := strings.SplitN(text, " ", 3)
	if len(fields) == 3 {
		c.Token = fields[2]
		c.Done, err = strconv.ParseInt(fields[0], 10, 64)
		var more error
		c.Total, more = strconv.ParseInt(fields[1], 10, 64)
		err = errors.Join(err, more)
	}
	if len(fields) < 3 || err != nil || c.Token == "" || c.Done < 0 || c.Total < c.Done {
		return c, fmt.Errorf("it wrote \"checkpoint %s\": expected checkpoint DONE TOTAL TOKEN, where DONE is at most TOTAL", brief(text))
	}
	return c, nil
}

func parseEstimate(text string) (e Estimate, err error) {
	items, commits, _ := strings.Cut(text, " ")
	e.Items, err = strconv.ParseInt(items, 10, 64)
	var more error
	e.Commits, more = strconv.ParseInt(commits, 10, 64)
	if err = errors.Join(err, more); err != nil || e.Items < 0 || e.Commits < 0 {
		return e, fmt.Errorf("it wrote \"estimate %s\": expected estimate ITEMS COMMITS", brief(text))
	}
	return e, nil
}

func brief(text string) string { return strings.ToValidUTF8(text[:min(len(text), 80)], "?") }
