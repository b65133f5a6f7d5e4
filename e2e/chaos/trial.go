package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// subject is the part of a trial that differs between a cluster of processes and a set of hosts.
type subject interface {
	// build makes what the run needs, and returns the time limit for the rest.
	build(ctx context.Context) (time.Duration, error)
	// setUp brings the subject to the start of the run, with its clients at work.
	setUp(ctx context.Context) error
	// play operates under the faults, and repeats a failed operation without them.
	play(ctx context.Context) (outcome string, err error)
	// check stops the clients, and passes each invariant to r.judge. whole says that play has succeeded.
	check(ctx context.Context, r *result, whole bool)
	// cleanUp follows every trial. It writes the logs to r.logs, unless that is "".
	cleanUp(r result) error
}

// try executes run n. place identifies one of the concurrent clusters, and hosts is the set of hosts that its runs
// reuse.
func (o options) try(ctx context.Context, a *artifacts, hosts *hostSet, place, n int) result {
	k, s := o.draw(a, n)
	r := result{n: n, kind: k, what: s.what, outcome: "not begun"}
	var on subject
	switch {
	case s.hosts != nil && s.hosts.outage != nil:
		on = outageRun{o.newHostRun(a, *s.hosts, hosts, n)}
	case s.hosts != nil && s.hosts.teams != nil:
		on = &teamsRun{hostRun: o.newHostRun(a, *s.hosts, hosts, n)}
	case s.hosts != nil:
		on = o.newHostRun(a, *s.hosts, hosts, n)
	default:
		r.judge(hosts.close()) // idle hosts would take CPU
		on = o.newClusterRun(a, s, place, n)
	}
	r.judge(trial(ctx, on, &r))
	if len(r.violations) > 0 || o.all {
		r.logs = filepath.Join(o.keep, fmt.Sprintf("%d-%d", o.seed, n))
	}
	r.judge(on.cleanUp(r))
	return r
}

func trial(ctx context.Context, on subject, r *result) error {
	limit, err := on.build(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	defer func() { r.took = time.Since(began) }()
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the run took longer than %s", limit))
	defer cancel()
	if err := on.setUp(ctx); err != nil {
		return err
	}
	r.outcome, err = on.play(ctx)
	on.check(ctx, r, err == nil)
	return err
}

// judge records the error of a check as a violation.
func (r *result) judge(err error) {
	if err != nil {
		r.violations = append(r.violations, err.Error())
	}
}

// checkWrites checks that kv has acknowledged some writes of its stopped clients, and has lost none.
func checkWrites(ctx context.Context, clients ...*lab.KVLoad) error {
	for _, c := range clients {
		if err := c.Lost(ctx); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(clients, func(c *lab.KVLoad) bool { return c.Acknowledged > 0 }) {
		return errors.New("kv acknowledged no write")
	}
	return nil
}

// writeLogs writes texts to dir, by the names of their files.
func writeLogs(dir string, texts map[string]string) error {
	err := os.MkdirAll(dir, 0o755)
	for name, text := range texts {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return err
}
