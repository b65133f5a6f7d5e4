package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// required is the percentage of mutants that must be killed. Accepted survivors count against it.
const required = 90

type tally map[verdict]int

func (t tally) total() int { return t[failed] + t[timedOut] + t[survived] + t[unreached] }

func (t tally) percent() float64 { return float64(100*(t[failed]+t[timedOut])) / float64(t.total()) }

func (t tally) String() string {
	return fmt.Sprintf("%7d %7d %10d %9d %12d %6.1f %%", t.total(), t[failed], t[timedOut], t[survived], t[unreached], t.percent())
}

// report prints timeouts, unlisted survivors, stale entries and the totals.
func report(out io.Writer, mutants []*mutant, results results, accepted map[string]bool) error {
	all, packages, stale, unlisted := tally{}, map[string]tally{}, maps.Clone(accepted), 0
	for _, m := range mutants {
		r := results[m.key()]
		if packages[m.target.dir] == nil {
			packages[m.target.dir] = tally{}
		}
		packages[m.target.dir][r.Verdict]++
		all[r.Verdict]++
		switch {
		case r.Verdict == failed:
			continue
		case r.Verdict == timedOut:
		case accepted[m.key()]:
			delete(stale, m.key())
			continue
		default:
			unlisted++
		}
		fmt.Fprintf(out, "%s:%d: %s:\t%s %s\n", m.path(), m.line, r.Verdict, m.file, m.change)
	}
	for _, key := range slices.Sorted(maps.Keys(stale)) {
		fmt.Fprintln(out, "stale entry:", key)
	}
	fmt.Fprintln(out, "\nmutants  failed  timed out  survived  not reached   killed")
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		fmt.Fprintf(out, "%v  %s\n", packages[dir], dir)
	}
	fmt.Fprintf(out, "%v  total\n", all)

	var errs []error
	if all.percent() < required {
		errs = append(errs, fmt.Errorf("less than %d %% of the mutants were killed; add tests", required))
	}
	if unlisted > 0 {
		errs = append(errs, fmt.Errorf("unlisted survivors: %d; add a test, or a reason in e2e/internal/mutants/survivors", unlisted))
	}
	if len(stale) > 0 {
		errs = append(errs, fmt.Errorf("stale entries: %d; remove them from e2e/internal/mutants/survivors", len(stale)))
	}
	return errors.Join(errs...)
}
