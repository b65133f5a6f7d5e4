package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// A test is a top-level test, and its run without a mutant.
type test struct {
	suite suite
	name  string
	outcome
}

var testName = regexp.MustCompile(`(?m)^(Test|Fuzz|Example)\w*$`)

// findTests gives each mutant the tests that reach it.
func findTests(ctx context.Context, o options, mutants []*mutant) error {
	measured := map[suite][]*test{}
	for _, m := range mutants {
		id := m.id()
		for _, s := range m.target.suites {
			if _, ok := measured[s]; !ok {
				tests, err := s.measure(ctx, o)
				if err != nil {
					return err
				}
				measured[s] = tests
			}
			for _, t := range measured[s] {
				if slices.Contains(t.Reached, id) {
					m.tests = append(m.tests, t)
				}
			}
		}
	}
	return nil
}

// measure compiles the suite and runs each test alone. All must pass.
func (s suite) measure(ctx context.Context, o options) ([]*test, error) {
	if err := s.compile(ctx, o.root); err != nil {
		return nil, err
	}
	list, err := s.job("-test.list=.").mustPass(ctx, o.root)
	if err != nil {
		return nil, err
	}
	var tests []*test
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(o.workers)
	for _, name := range testName.FindAllString(list.Output, -1) {
		if s.skip != "" && regexp.MustCompile(s.skip).MatchString(name) {
			continue
		}
		t := &test{suite: s, name: name}
		tests = append(tests, t)
		group.Go(func() (err error) {
			t.outcome, err = s.job(runFlag(t)).mustPass(ctx, o.root)
			return err
		})
	}
	return tests, group.Wait()
}

func (s suite) job(flag string) job {
	return job{
		Dir: s.dir, Binary: s.binary(),
		Args:  []string{flag, "-test.failfast", "-test.parallel=4", "-test.paniconexit0", fmt.Sprint("-test.short=", !s.long)},
		Limit: cost{CPU: 10 * time.Minute, Wall: 30 * time.Minute},
	}
}

func runFlag(tests ...*test) string {
	var names []string
	for _, t := range tests {
		names = append(names, t.name)
	}
	return "-test.run=^(" + strings.Join(names, "|") + ")$"
}

func (j job) mustPass(ctx context.Context, root string) (outcome, error) {
	o, err := j.run(ctx, root)
	if err == nil && !o.Passed {
		err = fmt.Errorf("%s %s fails without a mutant:\n%s", j.Dir, j.Args[0], o.Output)
	}
	return o, err
}
