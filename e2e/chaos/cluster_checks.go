package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// tracking is the profile rendered from the upgrade's record. Its text may differ between versions.
const tracking = "rackn-system-upgrade-tracking"

// check examines an incomplete run only for lost data, and for members that were out together.
func (t *clusterRun) check(ctx context.Context, r *result, whole bool) {
	last, two := t.w.end()
	r.violations = append(r.violations, two...)
	err := t.ready(ctx)
	r.judge(err)
	ops := t.l.end()
	if err == nil {
		r.judge(t.l.last(ctx))
		ops = t.l.end()
	}
	bad, open := linearizable(ops)
	if !t.lossy {
		r.violations = append(r.violations, bad...)
	}
	r.requests, r.open = len(ops), len(open)
	if err != nil || !whole {
		return
	}
	if r.outcome != "cleared" { // a cleared upgrade has no status
		last = t.settled(ctx, last)
	}
	r.judge(t.checkEnded(last, r.outcome))
	r.judge(t.checkBuilds(ctx, r.outcome))
	if t.turns != nil {
		r.judge(t.checkTurns())
	}
	r.judge(t.checkMigratedOnce(ctx, r.outcome))
	r.judge(t.checkSameRecords(ctx))
	r.judge(t.checkEachCanStop(ctx))
}

// ready waits until every member serves. It restarts only members that an injected fault killed.
func (t *clusterRun) ready(ctx context.Context) error {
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
func (t *clusterRun) settled(ctx context.Context, last lab.Status) lab.Status {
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
func (t *clusterRun) checkEnded(s lab.Status, outcome string) error {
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
func (t *clusterRun) checkBuilds(ctx context.Context, outcome string) error {
	switch {
	case t.service != nil:
		return errors.Join(t.checkService(ctx, outcome), t.run(ctx, outcome, t.old))
	case strings.HasSuffix(outcome, "finished"):
		return t.run(ctx, outcome, t.good())
	case t.verdict == halts:
		return t.run(ctx, outcome, t.old, t.next)
	}
	return t.run(ctx, outcome, t.old, t.good())
}

// run checks that every member runs one of builds, according to the kernel and the API.
func (t *clusterRun) run(ctx context.Context, outcome string, builds ...lab.Build) error {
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
func (t *clusterRun) checkSameRecords(ctx context.Context) error {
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

func (t *clusterRun) records(ctx context.Context, m *lab.Member) (string, error) {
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

// serviceRuns waits until every instance is healthy, undrained and running one of versions. Its files and the
// cluster's report must show the same version.
func (t *clusterRun) serviceRuns(ctx context.Context, outcome string, versions ...string) error {
	kv := t.service.kv
	return withinMinute(ctx, "the instances to run "+strings.Join(versions, " or "), func(ctx context.Context) (bool, error) {
		var shown model.Service
		if err := errors.Join(kv.AwaitHealthy(ctx), t.c.Get(ctx, t.c.Members[0], "/api/v3/services/kv", &shown)); err != nil {
			return false, err
		}
		for i, running := range kv.Versions(ctx) {
			h := kv.Hosts[i]
			files, err := os.ReadFile(h.Root() + "/opt/kv/release")
			if err != nil {
				return false, err
			}
			if m := shown.Members[i]; !slices.Contains(versions, running) || strings.TrimSpace(string(files)) != running || m.Version != running || !m.Healthy || len(m.Issues) > 0 {
				return false, fmt.Errorf("the outcome is %s, and %s runs %s from the files of %s, and is shown as %+v", outcome, h.Name, running, files, m)
			}
		}
		return true, nil
	})
}

// checkService checks the service at the end of a run.
func (t *clusterRun) checkService(ctx context.Context, outcome string) error {
	s, versions := t.service, []string{kvNew}
	if t.turns != nil {
		versions[0] = t.turns.path[len(t.turns.path)-1]
	}
	if !strings.HasSuffix(outcome, "finished") {
		versions = append(versions, kvOld)
	}
	err := t.serviceRuns(ctx, outcome, versions...)
	s.load.Stop()
	if len(s.load.TwoDown) > 0 && !s.outages && t.limit == 1 {
		err = errors.Join(err, fmt.Errorf("two instances were down: %q", s.load.TwoDown))
	}
	return errors.Join(err, checkWrites(ctx, s.load), s.revertedPastPoint())
}

var kvStart = regexp.MustCompile(`(?m)^(\S+ \S+) kv (\S+) listens on`)

// revertedPastPoint returns an error if, under the rule until-last, an instance started the old version after
// all instances were on the new one. It reads the supervisors' logs.
func (s *service) revertedPastPoint() error {
	if s.rollback != "until-last" {
		return nil
	}
	type start struct {
		at            time.Time
		host, version string
	}
	var starts []start
	for _, h := range s.kv.Hosts {
		log, err := os.ReadFile(filepath.Join(h.Dir, "kv.log"))
		if err != nil {
			return err
		}
		for _, match := range kvStart.FindAllStringSubmatch(string(log), -1) {
			at, err := time.Parse("2006/01/02 15:04:05.000000", match[1])
			if err != nil {
				return err
			}
			starts = append(starts, start{at, h.Name, match[2]})
		}
	}
	if len(starts) < size {
		return fmt.Errorf("the supervisors logged only %d starts", len(starts))
	}
	slices.SortFunc(starts, func(a, b start) int { return a.at.Compare(b.at) })
	upgraded := map[string]bool{}
	for _, one := range starts {
		switch {
		case one.version == kvNew:
			upgraded[one.host] = true
		case len(upgraded) == size:
			return fmt.Errorf("%s started %s at %s, after the point of no return", one.host, one.version, one.at)
		default:
			delete(upgraded, one.host)
		}
	}
	return nil
}

var memberStart = regexp.MustCompile(`(?m)^(.*)msg=serving version=(\S+)`)

// checkTurns checks the events, and the starts that the members or the service's supervisors have logged.
func (t *clusterRun) checkTurns() error {
	errs := []error{checkLimit(t.events(), t.limit)}
	for _, m := range t.c.Members {
		file, start := m.Log(), memberStart
		if t.service != nil {
			file, start = filepath.Join(m.Dir, "kv.log"), kvStart
		}
		log, err := os.ReadFile(file)
		var versions []string
		for _, match := range start.FindAllStringSubmatch(string(log), -1) {
			versions = append(versions, match[2])
		}
		errs = append(errs, err, t.turns.checkStarts(m.Name, versions))
	}
	return errors.Join(errs...)
}

// checkLimit checks that no turn began with more than limit hosts unavailable, and that every turn ended. A
// member that is down counts once another host's turn has ended, because the next turn needs a new health check.
func checkLimit(events []event, limit int) error {
	out := map[string]bool{}
	down := map[string][]string{} // the hosts whose turns have ended since the member went down
	for i, e := range events {
		switch {
		case e.what == "down":
			down[e.member] = nil
		case e.what == "up":
			delete(down, e.member)
		case e.what == "in" && out[e.member]:
			delete(out, e.member)
			for name := range down {
				down[name] = append(down[name], e.member)
			}
		case e.what == "out" && !out[e.member]:
			out[e.member] = true
			unavailable := maps.Clone(out)
			for name, ended := range down {
				if slices.ContainsFunc(ended, func(host string) bool { return host != e.member }) {
					unavailable[name] = true
				}
			}
			if len(unavailable) > limit {
				return fmt.Errorf("%s were unavailable at once, and the limit is %d: %v", slices.Sorted(maps.Keys(unavailable)), limit, events[:i+1])
			}
		}
	}
	if len(out) > 0 || !slices.ContainsFunc(events, func(e event) bool { return e.what == "out" }) {
		return fmt.Errorf("a turn has not ended, or none began: %v", events)
	}
	return nil
}

// checkStarts compares the versions that a host has started with the path. A kill of its member explains one
// more start, and a failure two: the revert and the second attempt.
func (s *turns) checkStarts(host string, versions []string) error {
	rest := s.path
	for _, version := range versions {
		if len(rest) > 0 && version == rest[0] {
			rest = rest[1:]
		}
	}
	if len(rest) > 0 {
		return fmt.Errorf("%s started %s, and so skipped a start of %s", host, versions, rest[0])
	}
	if most := len(s.path) + s.kills[host] + 2*s.failures; len(versions) > most {
		return fmt.Errorf("%s started %s, but the faults explain only %d starts", host, versions, most)
	}
	return nil
}
