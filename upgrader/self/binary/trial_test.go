package binary

import (
	"os"
	"strings"
	"testing"
	"time"
)

// try does a trial run and returns its only report.
func try(t *testing.T, path string, limit time.Duration) (r SelfCheckReport, err error) {
	t.Helper()
	all, err := RunSelfCheck(t.Context(), path, nil, limit)
	if err != nil {
		return r, err
	}
	if len(all) != 1 {
		t.Errorf("%d reports of one copy", len(all))
	}
	return all[0], nil
}

func TestSelfCheck_ReturnsReport(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	path := p.put(t, "next", "good 2", "")
	r, err := try(t, path, time.Minute)
	if err != nil || r.Version != "good 2" || r.Image != image(t, path) || r.Platform != "linux/test" || r.Took <= 0 {
		t.Errorf("the report is %+v, %v", r, err)
	}
}

func TestSelfCheck_Failures(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	for variant, want := range map[string]string{
		"exit":    "exit status 1: daemon: this build cannot start",
		"killed":  "signal: killed",
		"hang":    "no answer within",
		"chatty":  "not a self-check report of version 4",
		"flood":   "printed more than 65536 bytes",
		"future":  "it has version 5, this program reads version 4",
		"ancient": "it has version 3, this program reads version 4",
		"mute":    "lacks the version",
	} {
		limit := time.Minute
		if variant == "hang" {
			limit = 300 * time.Millisecond
		}
		r, err := try(t, p.put(t, "next", variant, ""), limit)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: report %+v, error %v", variant, r, err)
		}
	}
	if _, err := try(t, p.bin+"/none", time.Minute); err == nil {
		t.Error("no error for a missing binary")
	}
}

func TestSelfCheck_FiltersEnvironment(t *testing.T) {
	for name, value := range map[string]string{
		"NOTIFY_SOCKET": "/run/x", "WATCHDOG_PID": "1", "INVOCATION_ID": "1", "THESEUS_INHERIT": "{}",
		"THESEUS_ADMIN_PASSWORD": "secret", "GOTRACEBACK": "none", "AWS_SECRET": "secret",
	} {
		t.Setenv(name, value)
	}
	t.Setenv("THESEUS_LOG_LEVEL", "debug")
	p := newTestDirs(t, os.Geteuid())
	r, err := try(t, p.put(t, "next", "environment", ""), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	got := "\n" + strings.Join(r.Findings, "\n")
	for _, name := range []string{"NOTIFY_SOCKET", "WATCHDOG_PID", "INVOCATION_ID", "THESEUS_INHERIT", "THESEUS_ADMIN_PASSWORD", "GOTRACEBACK", "AWS_SECRET"} {
		if strings.Contains(got, "\n"+name+"=") {
			t.Errorf("the trial run inherited %s", name)
		}
	}
	if !strings.Contains(got, "\nTHESEUS_LOG_LEVEL=debug") {
		t.Error("the trial run did not inherit THESEUS_LOG_LEVEL")
	}
}
