package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

// event is one line of test2json's output, see `go doc test2json`.
type event struct {
	Action     string
	Package    string
	ImportPath string // of a build that failed
	Test       string
	Elapsed    float64
	Output     string
}

func (e event) name() string { return strings.TrimSpace(e.Package + " " + e.Test) }

// judge collects the results of one group.
type judge struct {
	w               *progress
	output          map[string][]string // output of unfinished tests, by name
	plain           []string            // lines that are not events
	events, passed  int
	failed, skipped []string
	slow            []event

	partial bool                // a test that needs root or a program may be skipped
	leftOut map[string][]string // those tests, by package and need
}

// read consumes a group's output to its end.
func (j *judge) read(in io.Reader) error {
	j.output = map[string][]string{}
	j.leftOut = map[string][]string{}
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadString('\n')
		var e event
		if json.Unmarshal([]byte(line), &e) == nil && e.Action != "" {
			j.take(e)
		} else if line = strings.TrimRight(line, "\n"); line != "" {
			j.plain = append(j.plain, line)
			fmt.Fprintln(j.w, line)
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// messageLine matches a line printed by t.Error, t.Fatal or t.Log. test2json does not distinguish them, so
// tests print long logs with t.Output.
var messageLine = regexp.MustCompile(`^ +[a-z0-9_]+_test\.go:\d+: `)

// Continuation lines of a message are indented further. Only a limited number are repeated.
const (
	indent    = "        "
	moreLines = 30
)

// failure returns the name of a failed test or package, and its messages.
func (j *judge) failure(name string) string {
	failure, left := name+" failed", 0
	for _, line := range j.output[name] {
		switch text := strings.TrimSpace(line); {
		case messageLine.MatchString(line):
			failure, left = failure+"\n  "+text, moreLines
		case !strings.HasPrefix(line, indent):
			left = 0
		case left > 0 && text != "":
			failure, left = failure+"\n    "+text, left-1
		}
	}
	return failure
}

// slowSeconds is the duration from which a test gets a line of its own, and the summary may name it.
const slowSeconds = 20

func (j *judge) take(e event) {
	j.events++
	switch e.Action {
	case "output", "build-output":
		name := e.name() + e.ImportPath
		j.output[name] = append(j.output[name], e.Output)
	case "pass":
		if e.Test != "" {
			j.passed++
			j.w.countPass()
		}
		j.end(e, false)
	case "skip":
		if j.leaveOut(e) {
			j.end(e, false)
			return
		}
		if e.Test != "" { // a package without tests does not count as skipped
			j.skipped = append(j.skipped, e.name())
		}
		j.end(e, e.Test != "")
	case "fail", "build-fail":
		j.failed = append(j.failed, j.failure(e.name()+e.ImportPath))
		j.end(e, true)
	}
}

var needLine = regexp.MustCompile(`(?m)^ +\w+\.go:\d+: (needs .+)$`)

// leaveOut records a skipped test, if this is a partial run and the test has named what it needs.
func (j *judge) leaveOut(e event) bool {
	need := needLine.FindStringSubmatch(strings.Join(j.output[e.name()], ""))
	if !j.partial || need == nil {
		return false
	}
	key := e.Package + " (" + need[1] + ")"
	if test, _, _ := strings.Cut(e.Test, "/"); !slices.Contains(j.leftOut[key], test) {
		j.leftOut[key] = append(j.leftOut[key], test)
	}
	return true
}

// end prints a test's output if show is set, and one line for a package or a slow test.
func (j *judge) end(e event, show bool) {
	name := e.name() + e.ImportPath
	output := strings.Join(j.output[name], "")
	if show {
		fmt.Fprint(j.w, output)
	}
	delete(j.output, name)
	if e.Test != "" && !strings.Contains(e.Test, "/") && e.Elapsed >= slowSeconds {
		j.slow = append(j.slow, e)
		fmt.Fprintf(j.w, "%-4s  %s  %.0fs\n", e.Action, e.name(), e.Elapsed)
	}
	if e.Test == "" && e.Package != "" && e.Action != "skip" {
		j.endPackage(e, output)
	}
}

// endPackage prints the line of a package, with its CPU time if that was measured in this run.
func (j *judge) endPackage(e event, output string) {
	line := fmt.Sprintf("%-4s  %s  %.1fs", e.Action, e.Package, e.Elapsed)
	if cpu, measured := cpuTimeIn(output); measured {
		line += fmt.Sprintf(", %.1fs of CPU", cpu.Seconds())
	}
	fmt.Fprintln(j.w, line)
}

// cpuLines matches what mk/run-unit-test prints. The second line has the user and system time of the test.
var cpuLines = regexp.MustCompile(`CPU of the shell, and of the test: .*\n(\S+) (\S+)\n`)

func cpuTimeIn(output string) (cpu time.Duration, measured bool) {
	found := cpuLines.FindStringSubmatch(output)
	if found == nil || strings.Contains(output, "\t(cached)") {
		return 0, false
	}
	user, err1 := time.ParseDuration(found[1])
	system, err2 := time.ParseDuration(found[2])
	return user + system, err1 == nil && err2 == nil
}

// verdict returns an error that lists the group's failures. exit is the error of its command.
func (j *judge) verdict(allowed []string, exit error) error {
	var errs []error
	for _, failure := range j.failed {
		errs = append(errs, errors.New(failure))
	}
	for _, name := range j.skipped {
		if !slices.Contains(allowed, name) {
			errs = append(errs, fmt.Errorf("%s was skipped and is not on the list of skips", name))
		}
	}
	for name := range j.output {
		errs = append(errs, fmt.Errorf("%s did not end", name))
	}
	if j.events > 0 && j.passed == 0 {
		errs = append(errs, errors.New("no test passed"))
	}
	if exit != nil && len(j.failed) == 0 { // a failure outside any test, such as lint or the go command itself
		tail := j.plain[max(0, len(j.plain)-moreLines):]
		errs = append(errs, fmt.Errorf("%w\n  %s", exit, strings.Join(tail, "\n  ")))
	}
	return errors.Join(errs...)
}
