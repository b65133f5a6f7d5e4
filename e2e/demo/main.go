// Command demo runs three members that revert a bad version of the example service and install a
// good one. They then upgrade themselves from 1.0.0 to 1.1.0 under load. The demo prints a table,
// and exits 0 only if the cluster was upgraded and no request failed. Timings depend on the machine
// and do not affect the exit status.
//
// With KEEP=1 in the environment, the members stay up afterwards.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

const (
	limit    = 30 * time.Minute      // overall timeout, including builds
	pace     = 17 * time.Millisecond // per client: 58 requests a second
	requests = 10_000                // the load runs until it has made this many requests,
	longer   = time.Minute           // but no longer than this after the upgrade
	idleRate = 50.0                  // requests a second of one client on an idle machine
	idleOut  = time.Second           // upper bound of a member's downtime on an idle machine
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Stdout, os.Getenv("KEEP") == "1"); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, w io.Writer, keep bool) (err error) {
	after, err := localrun.StartReaper("theseus-demo-")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the demo took longer than %s", limit))
	defer cancel()
	d := &demo{out: w, dir: after.Dir, after: after}
	defer func() { err = d.close(context.WithoutCancel(ctx), keep, err) }()
	if err := d.prepare(ctx); err != nil {
		return err
	}
	if err := d.upgradeService(ctx); err != nil {
		return err
	}
	return d.upgrade(ctx)
}

// demo is the state of one run.
type demo struct {
	out     io.Writer
	dir     string
	after   *localrun.Reaper
	old     string // directory of the binaries of 1.0.0
	next    string // and of 1.1.0
	archive string
	key     string // signs every package
	builder *lab.Builder
	cluster *lab.Cluster
	shown   bool // the table was printed
}

func (d *demo) printf(format string, args ...any) { fmt.Fprintf(d.out, format+"\n", args...) }

// prepare makes both versions from one build, packs and signs 1.1.0, and starts three members.
func (d *demo) prepare(ctx context.Context) error {
	w, err := lab.NewBuilder(d.dir)
	if err != nil {
		return err
	}
	d.printf("Linking Theseus, and giving two copies the versions 1.0.0 and 1.1.0.")
	if d.old, err = w.Binaries(ctx, lab.Build{Version: "1.0.0"}); err != nil {
		return err
	}
	if d.next, err = w.Binaries(ctx, lab.Build{Version: "1.1.0"}); err != nil {
		return err
	}
	cli := filepath.Join(d.old, "theseus")
	key, err := w.Key(ctx, cli, "release")
	if err != nil {
		return err
	}
	d.builder, d.key = w, key
	if d.archive, err = w.Package(ctx, cli, "1.1.0", d.next, key); err != nil {
		return err
	}
	d.printf("Starting a cluster of three members, n1 to n3. Each stands for a host.")
	d.cluster, err = lab.Start(ctx, lab.Plan{Dir: filepath.Join(d.dir, "cluster"), Bin: d.old, TrustedKey: key + ".pub", Prepare: lab.WithServices})
	return err
}

// upgrade stages and runs the upgrade under load, and checks the result.
func (d *demo) upgrade(ctx context.Context) error {
	before, err := d.cluster.Look(ctx)
	if err != nil {
		return err
	}
	followers, err := d.cluster.Followers(ctx)
	if err != nil {
		return err
	}
	load, err := d.cluster.StartLoad(ctx, pace)
	if err != nil {
		return err
	}
	watch := d.cluster.Watch(ctx)
	end, err := d.roll(ctx, followers[0])
	if err == nil {
		more, cancel := context.WithTimeout(ctx, longer)
		lab.Until(more, "more requests", func() (bool, error) { return load.Tallies().Requests() >= requests, nil }) // a timeout is not an error
		cancel()
		err = ctx.Err()
	}
	r := report{before: before, end: end, tallies: load.Stop()}
	r.polls, r.overlaps = watch.Stop()
	if err != nil {
		return errors.Join(err, r.failures())
	}
	if r.image, err = lab.FileImage(filepath.Join(d.next, "theseusd")); err != nil {
		return err
	}
	if r.after, err = d.cluster.Look(ctx); err != nil {
		return err
	}
	r.lost = load.Lost(ctx, followers[0])
	r.print(d.out, d.cluster)
	d.shown = true
	return r.violations(d.cluster)
}

func (d *demo) roll(ctx context.Context, follower *lab.Member) (lab.Status, error) {
	d.printf("\n3. Theseus upgrades itself to 1.1.0, while clients that never retry use every member.\n   Each member restarts in place, and must stay healthy for 10 s before the next one.")
	if err := d.cluster.Staged(ctx, follower, d.archive); err != nil {
		return lab.Status{}, err
	}
	if err := d.cluster.Run(ctx, follower, ""); err != nil {
		return lab.Status{}, err
	}
	return d.cluster.Follow(ctx, d.narrate)
}

// narrate prints the lines of a transcript that a newcomer needs.
func (d *demo) narrate(line string) {
	if text := milestone(line); text != "" {
		d.printf("     %s", text)
	}
}

// milestone retells a line of a transcript, or returns "" for a minor step.
func milestone(line string) string {
	_, line, _ = strings.Cut(line, " ") // the time
	member, event, _ := strings.Cut(line, ": ")
	if version, is := strings.CutPrefix(event, "probation: runs "); is {
		return member + " runs " + version
	}
	if to, is := strings.CutPrefix(event, "handed leadership to "); is {
		to, _, _ = strings.Cut(to, " ")
		return member + " leads, so it first hands over to " + to
	}
	switch {
	case strings.HasPrefix(event, "reverted"):
		return member + " failed with the new version, and is back on the old one"
	case member == "finished":
		return event
	}
	return ""
}

// close stops all processes unless keep is set. It keeps the directory if keep is set or the demo failed.
func (d *demo) close(ctx context.Context, keep bool, err error) error {
	if d.cluster == nil {
		return errors.Join(err, d.after.End())
	}
	interrupted := errors.Is(err, context.Canceled)
	if err != nil && !interrupted {
		for _, m := range d.cluster.Members {
			if !d.shown {
				d.printf("\n--- the end of %s\n%s", m.Log(), m.LogTail(15))
			}
		}
		d.printf("\nall files, including the logs, are in %s; remove them with rm -r", d.dir)
	}
	if keep {
		d.printf("\nstill running; to inspect it:\n")
		for _, v := range d.cluster.Environment(d.cluster.Members[0])[2:] {
			d.printf("  export %s", v)
		}
		d.printf("\nto stop it:\n\n  kill%s; rm -r %s", d.pids(), d.dir)
		return errors.Join(err, d.after.Leave())
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if stop := d.cluster.Close(ctx); stop != nil || err != nil && !interrupted {
		return errors.Join(err, stop, d.after.Leave())
	}
	return errors.Join(err, d.after.End())
}

func (d *demo) pids() (list string) {
	for _, m := range d.cluster.Members {
		if p, runs := m.Daemon(); runs {
			list += fmt.Sprintf(" %d", p.PID)
		}
	}
	return list
}
