package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

var memberStart = regexp.MustCompile(`(?m)^(.*)msg=serving version=(\S+)`)

// judgeTurns checks the events, and the starts that the members or the service's supervisors have logged.
func (t *trial) judgeTurns() error {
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
