package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

func judgeAll(ctx context.Context, o options, mutants []*mutant, into results, out io.Writer) error {
	var mu sync.Mutex
	earlier, done := maps.Clone(into), 0
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(o.workers)
	for _, m := range mutants {
		group.Go(func() error {
			r, err := judge(m, earlier[m.key()].Test, func(j job) (outcome, error) { return j.run(ctx, o.root) })
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			into[m.key()] = r
			if done++; done%200 == 0 {
				fmt.Fprintf(out, "tested %d\n", done)
			}
			return nil
		})
	}
	return group.Wait()
}

type runner func(job) (outcome, error)

// judge runs the tests that reach m until one fails: first its last killer, then the quickest, in
// growing batches.
func judge(m *mutant, lastKiller string, run runner) (result, error) {
	if len(m.tests) == 0 {
		return result{Verdict: unreached}, nil
	}
	rank := func(t *test) time.Duration {
		if t.name == lastKiller {
			return 0
		}
		return t.Cost.CPU + t.Cost.Wall/10
	}
	tests := slices.SortedFunc(slices.Values(m.tests), func(a, b *test) int { return cmp.Compare(rank(a), rank(b)) })
	for size := 1; len(tests) > 0; size *= 4 {
		var batch, rest []*test
		for _, t := range tests {
			if len(batch) < size && t.suite == tests[0].suite && rank(t) <= 4*rank(tests[0]) {
				batch = append(batch, t)
			} else {
				rest = append(rest, t)
			}
		}
		if r, err := judgeBatch(m, batch, run); err != nil || r.killed() {
			return r, err
		}
		tests = rest
	}
	return result{Verdict: survived}, nil
}

// judgeBatch keeps a busy machine from killing a mutant. After a failure or a timeout, the same
// tests must pass without the mutant in half of the limits. A failure must then happen again.
func judgeBatch(m *mutant, batch []*test, run runner) (result, error) {
	for range 3 {
		j := batchJob(m.id(), batch)
		first, err := run(j)
		if err != nil || first.Passed {
			return result{Verdict: survived}, err
		}
		suspects := batch
		if i := slices.IndexFunc(batch, func(t *test) bool { return strings.Contains(first.Output, "--- FAIL: "+t.name+" ") }); i >= 0 {
			suspects = batch[i : i+1]
		}
		control, err := run(batchJob("none", suspects))
		if err != nil {
			return result{}, err
		}
		if !control.Passed || control.Cost.CPU > j.Limit.CPU/2 || control.Cost.Wall > j.Limit.Wall/2 {
			continue
		}
		if first.Cost.CPU >= j.Limit.CPU || first.Cost.Wall >= j.Limit.Wall {
			return result{Verdict: timedOut}, nil
		}
		if second, err := run(batchJob(m.id(), suspects)); err != nil || !second.Passed {
			return result{Verdict: failed, Test: suspects[0].name}, err
		}
	}
	return result{Verdict: survived}, nil
}

func batchJob(mutant string, batch []*test) job {
	j := batch[0].suite.job(runFlag(batch...))
	j.Mutant, j.Limit = mutant, cost{CPU: time.Second / 2, Wall: time.Minute}
	for _, t := range batch {
		j.Limit.CPU += 5 * t.Cost.CPU
		j.Limit.Wall += 5 * t.Cost.Wall
	}
	j.Limit.Wall += 5 * j.Limit.CPU
	return j
}
