package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// tracking is the profile rendered from the upgrade's record. Its text may differ between versions.
const tracking = "rackn-system-upgrade-tracking"

// judge checks the invariants. An incomplete run is only checked for lost data.
func (t *trial) judge(ctx context.Context, outcome string, whole bool, r *result) (violations []string) {
	last, two := t.w.end()
	violations = append(violations, two...)
	complain := func(err error) {
		if err != nil {
			violations = append(violations, err.Error())
		}
	}
	err := t.ready(ctx)
	complain(err)
	ops := t.l.end()
	if err == nil {
		complain(t.l.last(ctx))
		ops = t.l.end()
	}
	bad, open := linearizable(ops)
	if !t.lossy {
		violations = append(violations, bad...)
	}
	r.requests, r.open = len(ops), len(open)
	if err != nil || !whole {
		return violations
	}
	if outcome != "cleared" { // a cleared upgrade has no status
		last = t.settled(ctx, last)
	}
	complain(t.checkEnded(last, outcome))
	complain(t.checkBuilds(ctx, outcome))
	if t.turns != nil {
		complain(t.judgeTurns())
	}
	complain(t.checkMigratedOnce(ctx, outcome))
	complain(t.checkSameRecords(ctx))
	complain(t.checkEachCanStop(ctx))
	return violations
}

// ready waits until every member serves. It restarts only members that an injected fault killed.
func (t *trial) ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, fmt.Errorf("timed out after a minute"))
	defer cancel()
	for _, m := range t.c.Members {
		err := lab.Until(ctx, m.Name+" to be ready", func() (bool, error) {
			if _, runs := m.Daemon(); !runs && t.journal.targeted(m.Name) {
				t.journal.note("start %s, which is dead", m.Name)
				if err := m.Start(); err != nil {
					return false, err
				}
			}
			ask, cancel := context.WithTimeout(ctx, pollTimeout)
			defer cancel()
			return m.Ready(ask)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// settled waits up to a minute for members that are still reverting after a failure, and returns the latest
// status.
func (t *trial) settled(ctx context.Context, last lab.Status) lab.Status {
	out := func() bool {
		return slices.ContainsFunc(last.Nodes, func(n lab.Node) bool { return slices.Contains(outSteps, n.Step) })
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for tick := time.Tick(time.Second); out() && ctx.Err() == nil; {
		if s, err := t.c.Status(ctx, t.c.Members[0]); err == nil {
			last = s
		}
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}
	return last
}

// checkEnded checks that an ended upgrade has no member in mid-turn, and that a failed one has a reason.
func (t *trial) checkEnded(s lab.Status, outcome string) error {
	for _, n := range s.Nodes {
		if slices.Contains(outSteps, n.Step) && outcome != "cleared" {
			return fmt.Errorf("the upgrade ended %s and leaves %s at %s", outcome, n.Name, n.Step)
		}
	}
	if s.Status == "failed" && s.Final == "" {
		return fmt.Errorf("the upgrade failed without a reason")
	}
	return nil
}

// checkBuilds checks that the members run builds that the outcome allows.
func (t *trial) checkBuilds(ctx context.Context, outcome string) error {
	switch {
	case t.service != nil:
		return errors.Join(t.judgeService(ctx, outcome), t.run(ctx, outcome, t.old))
	case strings.HasSuffix(outcome, "finished"):
		return t.run(ctx, outcome, t.good())
	case t.verdict == halts:
		return t.run(ctx, outcome, t.old, t.next)
	}
	return t.run(ctx, outcome, t.old, t.good())
}

// run checks that every member runs one of builds, according to the kernel and the API.
func (t *trial) run(ctx context.Context, outcome string, builds ...lab.Build) error {
	var images []string
	for _, b := range builds {
		image, err := t.artifacts.image(ctx, b)
		if err != nil {
			return err
		}
		images = append(images, image)
	}
	return lab.Until(ctx, "every member to report its state", func() (bool, error) {
		s, err := t.c.Look(ctx)
		if err != nil || len(s.Members) != t.members {
			return false, err
		}
		for name, r := range s.Members {
			if !slices.Contains(images, r.Image) || r.Says != r.Image {
				return false, fmt.Errorf("the outcome is %s, and %s runs %s (%s), but reports %s", outcome, name, r.Version, r.Image, r.Says)
			}
		}
		return true, nil
	})
}

// checkSameRecords checks that all members hold the same records.
func (t *trial) checkSameRecords(ctx context.Context) error {
	return lab.Until(ctx, "all members to have the same records", func() (bool, error) {
		var first string
		for i, m := range t.c.Members {
			state, err := t.records(ctx, m)
			if err != nil {
				return false, err
			}
			if i == 0 {
				first = state
			}
			if state != first {
				return false, fmt.Errorf("%s has different records from %s: %s and %s", m.Name, t.c.Members[0].Name, state, first)
			}
		}
		return true, nil
	})
}

func (t *trial) records(ctx context.Context, m *lab.Member) (string, error) {
	raw, err := t.c.State(ctx, m)
	if err != nil {
		return "", err
	}
	var all []map[string]any
	if err := json.Unmarshal([]byte(raw), &all); err != nil {
		return "", err
	}
	all = slices.DeleteFunc(all, func(p map[string]any) bool { return p["Name"] == tracking })
	kept, err := json.Marshal(all)
	return string(kept), err
}
