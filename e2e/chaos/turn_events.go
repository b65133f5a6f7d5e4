package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

// event is a line of a run's file of events. Hooks and manifest commands append "out" and "in" around a turn,
// and injectors append "down" and "up" during a fault. The file orders them without a clock.
type event struct{ member, what string }

func (t *clusterRun) eventFile() string { return filepath.Join(t.dir, "events") }

// installHooks gives a member hooks that record its turns. The sleep makes overlapping turns visible.
func installHooks(m *lab.Member) error {
	hook := filepath.Join(m.Dir, "hook")
	m.Args = append(m.Args, "--drain-hook", hook, "--post-hook", hook)
	return localrun.WriteProgram(hook, strings.NewReader(`#!/bin/sh
exec >> "${0%/*}/../events"
if [ $THESEUS_HOOK = post ]; then echo $THESEUS_MEMBER in; else echo $THESEUS_MEMBER out; sleep 0.3; fi
`))
}

// recordingCommands are the manifest fields that do the same for the example service.
var recordingCommands = []string{
	`stop: cd "$THESEUS_ROOT" && opt/kv/kv stop && echo $THESEUS_MEMBER out >> ../../events && sleep 0.3`,
	`start: cd "$THESEUS_ROOT" && echo $THESEUS_MEMBER in >> ../../events && exec opt/kv/kv start`,
}

// outage waits while a fault is in effect on some members, and records it.
func (t *clusterRun) outage(ctx context.Context, length time.Duration, members ...int) error {
	f, err := os.OpenFile(t.eventFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	record := func(what string) {
		for _, i := range members {
			_, failure := fmt.Fprintln(f, t.c.Members[i].Name, what)
			err = errors.Join(err, failure)
		}
	}
	record("down")
	sleep(ctx, length)
	record("up")
	return errors.Join(err, f.Close())
}

// events returns the events so far; with sorts, only those of these sorts.
func (t *clusterRun) events(sorts ...string) (all []event) {
	text, _ := os.ReadFile(t.eventFile()) // missing until the first event; checkLimit fails without events
	for line := range strings.Lines(string(text)) {
		if member, what, _ := strings.Cut(strings.TrimSpace(line), " "); sorts == nil || slices.Contains(sorts, what) {
			all = append(all, event{member, what})
		}
	}
	return all
}
