// Command skips runs groups of checks to their end and prints one summary of all failures.
//
//	skips [-partial] LIST LANE…
//
// A group is a make target that prints `go test -json` events or plain text. A lane is a
// comma-separated list of groups that run one after the other; all lanes run at the same time.
//
// The run fails if a group exits with an error, if a test fails or does not end, if a group of
// tests has none that passed, or if a test is skipped that is not in LIST. A line of LIST is
//
//	package test reason…
//
// Blank lines and lines that begin with # are ignored. With -partial, a test may also be skipped with
// a message such as "needs root", and the summary names it.
package main

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

func main() {
	partial := flag.Bool("partial", false, "allow skips for a lack of root or of a program")
	flag.Parse()
	if flag.NArg() < 2 {
		fmt.Fprintln(os.Stderr, "usage: skips [-partial] LIST GROUP[,GROUP…]…")
		os.Exit(2)
	}
	list, err := os.ReadFile(flag.Arg(0))
	if err == nil {
		err = run(flag.Args()[1:], list, *partial, makeTarget, os.Stdout)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "\n%v\n", err)
		os.Exit(1)
	}
}

// runner runs a group and writes its output to out. It returns the user and system time of the group's
// processes, except those that outlived their parents.
type runner func(group string, out io.Writer) (cpu time.Duration, err error)

func makeTarget(group string, out io.Writer) (time.Duration, error) {
	cmd := exec.Command("make", "--silent", "--no-print-directory", group)
	cmd.Stdout, cmd.Stderr = out, out
	err := cmd.Run()
	if cmd.ProcessState == nil { // make did not start
		return 0, err
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}

// result is the outcome of one group.
type result struct {
	judge
	group string
	took  time.Duration
	cpu   time.Duration
	err   error
}

// run runs all groups and prints the summary to w. The error names every failure.
func run(lanes []string, list []byte, partial bool, runGroup runner, w io.Writer) error {
	allowed, err := parse(list)
	if err != nil {
		return err
	}
	results := make([][]result, len(lanes))
	shown := startProgress(w)
	var running sync.WaitGroup
	for i, lane := range lanes {
		running.Go(func() {
			for group := range strings.SplitSeq(lane, ",") {
				results[i] = append(results[i], judgeGroup(group, allowed, runGroup, judge{w: shown, partial: partial}))
			}
		})
	}
	running.Wait()
	shown.end()
	return summarize(slices.Concat(results...), w)
}

func judgeGroup(group string, allowed []string, runGroup runner, j judge) result {
	r, began := result{judge: j, group: group}, time.Now()
	j.w.beginGroup(group)
	defer j.w.endGroup(group)
	in, out := io.Pipe()
	exit := make(chan error, 1)
	go func() {
		cpu, err := runGroup(group, out)
		r.cpu = cpu.Round(time.Second)
		exit <- err
		out.Close()
	}()
	err := r.read(in)
	r.err = errors.Join(err, r.verdict(allowed, <-exit))
	r.took = time.Since(began).Round(time.Second)
	return r
}

// slowShown is how many slow tests the summary names.
const slowShown = 10

func summarize(results []result, w io.Writer) error {
	var slow []event
	for _, r := range results {
		slow = append(slow, r.slow...)
	}
	slices.SortStableFunc(slow, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	for _, e := range slow[:min(len(slow), slowShown)] {
		fmt.Fprintf(w, "%5.0f s  %s\n", e.Elapsed, e.name())
	}
	for _, r := range results {
		for _, key := range slices.Sorted(maps.Keys(r.leftOut)) {
			fmt.Fprintf(w, "left out of %s: %s\n", key, strings.Join(r.leftOut[key], " "))
		}
	}
	var errs []error
	for _, r := range results {
		status, tests := "ok", ""
		if r.err != nil {
			status, errs = "FAIL", append(errs, fmt.Errorf("%s: %w", r.group, r.err))
		}
		if r.events > 0 {
			tests = fmt.Sprintf(", %d tests passed", r.passed)
		}
		fmt.Fprintf(w, "%-4s  %s: %s, %s of CPU%s\n", status, r.group, r.took, r.cpu, tests)
	}
	return errors.Join(errs...)
}

// parse reads the list; a line without a reason is an error.
func parse(list []byte) (allowed []string, err error) {
	for line := range bytes.Lines(list) {
		fields := strings.Fields(string(line))
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 3 {
			return nil, fmt.Errorf("the list of skips: %q: want package, test and reason", strings.TrimSpace(string(line)))
		}
		allowed = append(allowed, fields[0]+" "+fields[1])
	}
	return allowed, nil
}
