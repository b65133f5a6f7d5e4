package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// A failed request fails the demo; a slow machine does not.
func TestReport_SlowMachinePasses(t *testing.T) {
	c := &lab.Cluster{Members: []*lab.Member{{Name: "n1", API: "127.0.0.1:8092"}}}
	at := func(version, image string) lab.Snapshot {
		return lab.Snapshot{Leader: "n1", Members: map[string]lab.Running{"n1": {PID: 7, Version: version, Image: image, Says: image}}}
	}
	begun := time.Now()
	slow := lab.Tally{Addr: "127.0.0.1:8092", Requests: 210, First: begun, Last: begun.Add(10 * time.Second), Gap: 3 * time.Second}
	r := report{before: at("1.0.0", "old"), after: at("1.1.0", "new"), image: "new", polls: 1, tallies: lab.Tallies{slow},
		end: lab.Status{Status: "finished", Completed: true}}
	var out bytes.Buffer
	r.print(&out, c)
	if err := r.violations(c); err != nil || !strings.Contains(out.String(), "21 requests a second.\n") || !strings.Contains(out.String(), "This machine is slow or busy") {
		t.Errorf("exited with %v, output:\n%s", err, &out)
	}
	r.tallies[0].Failed = 1
	if err := r.violations(c); err == nil {
		t.Error("a request failed, but no error was returned")
	}
}

func TestMilestone(t *testing.T) {
	for line, want := range map[string]string{
		"T n2: probation: runs 1.1.0":            "n2 runs 1.1.0",
		"T n1: handed leadership to n2 in 406ms": "n1 leads, so it first hands over to n2",
		"T n1: reverted: start failed":           "n1 failed with the new version, and is back on the old one",
		"T finished: every host runs kv 1.1.0":   "every host runs kv 1.1.0",
		"T n2: claimed":                          "",
	} {
		if got := milestone(line); got != want {
			t.Errorf("%q is told as %q, want %q", line, got, want)
		}
	}
}
