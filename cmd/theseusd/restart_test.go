package main

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseusd/config"
)

func TestNeedSupervisor_ListsSettingsThatNeedNewProcess(t *testing.T) {
	now := config.Config{DataDir: "/a", Listen: ":1", RaftListen: ":2", Advertise: "a"}
	for want, change := range map[string]func(*config.Config){
		"data-dir":    func(c *config.Config) { c.DataDir = "/b" },
		"listen":      func(c *config.Config) { c.Listen = ":3" },
		"raft-listen": func(c *config.Config) { c.RaftListen = ":3" },
		"advertise":   func(c *config.Config) { c.Advertise = "b" },
		"":            func(c *config.Config) { c.Advertise, c.Guessed, c.LogFormat = "b", true, "json" },
	} {
		next := now
		change(&next)
		if got, _, _ := strings.Cut(strings.Join(needSupervisor(now, next), ""), " "); got != want {
			t.Errorf("refused %q, want %q", got, want)
		}
	}
}

// A fault that the running process has too refuses a restart, but must not hold up a rollback.
func TestPendingEdits_WithoutStandingFaults(t *testing.T) {
	args := []string{"--config", os.DevNull, "--listen", "127.0.0.1:1", "--service-root", t.TempDir(),
		"--post-hook", "/missing"}
	before := os.Args
	t.Cleanup(func() { os.Args = before })
	os.Args = append([]string{"theseusd"}, args...)
	conf, err := config.Read(args)
	if err != nil {
		t.Fatal(err)
	}
	d := &daemon{conf: conf}
	if all, edits := d.NextStart(), d.PendingEdits(); len(all) != 1 || len(edits) != 0 {
		t.Errorf("with the same hook: %q, of which %q are edits", all, edits)
	}
	d.conf.PostHook = ""
	if all, edits := d.NextStart(), d.PendingEdits(); len(all) != 1 || len(edits) != 1 {
		t.Errorf("with a new hook: %q, of which %q are edits", all, edits)
	}
}

func TestLostServices_ReportedIfRootChanges(t *testing.T) {
	root := t.TempDir()
	dir := root + "/usr/lib/theseus-services/web"
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/adoption.json", []byte("{}"), 0o644)); err != nil {
		t.Fatal(err)
	}
	if got := lostServices(root, root); len(got) > 0 {
		t.Errorf("the same root: %q", got)
	}
	if got := lostServices(root, root+"-typo"); len(got) != 1 || !strings.Contains(got[0], "web is not adopted") {
		t.Errorf("another root: %q", got)
	}
}
