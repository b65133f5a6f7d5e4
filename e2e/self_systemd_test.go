package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

// underSystemd starts unprivileged members from the shipped unit, under one systemd. change may be nil.
// settings override the unit's lines.
func underSystemd(t *testing.T, change func(*lab.Plan), settings ...string) (*lab.Cluster, *lab.Machine) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("run as root: systemd is booted in namespaces of its own")
	}
	// Install below /opt, because the unit hides /tmp and makes most other paths read-only.
	dir := must[string](t)(os.MkdirTemp("/opt", "theseus-e2e-"))
	check(t, after.Include(dir))
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o755))
	c := newCluster(t, func(p *lab.Plan) {
		p.Dir, p.TrustedKey, p.User = dir, "", nobody()
		if change != nil {
			change(p)
		}
	})
	ctx := testContext(t)
	units := map[string]string{}
	for _, m := range c.Members {
		units[unit(m)] = serviceOf(t, m) + strings.Join(settings, "\n") + "\n"
	}
	for _, m := range c.Members {
		check(t, m.Stop(ctx))
		if got := must[string](t)(m.Capabilities(ctx)); got != "" { // the unit's instructions say to remove the file capabilities
			check(t, setcap("-r")(m))
		}
	}
	s := must[*lab.Machine](t)(lab.BootSystemd(ctx, t.TempDir(), dir, units))
	t.Cleanup(func() { halt(t, s, c) })
	for _, m := range c.Members {
		must[string](t)(s.Systemctl(ctx, "start", "--no-block", unit(m)))
	}
	for _, m := range c.Members {
		check(t, m.AwaitReady(ctx))
		check(t, c.AwaitVoter(ctx, m))
		active(t, s, m)
	}
	return c, s
}

func halt(t *testing.T, s *lab.Machine, c *lab.Cluster) {
	ctx := context.Background()
	if t.Failed() {
		for _, m := range c.Members {
			out, err := s.Systemctl(ctx, "show", unit(m), "-p", "ActiveState,SubState,Result,NRestarts,StatusText,ExecMainStatus,ExecMainCode,ExecStartPre")
			t.Logf("%s: %s %v", m.Name, out, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	if err := s.Halt(ctx); err != nil {
		t.Error(err)
	}
}

func unit(m *lab.Member) string { return "theseusd-" + m.Name + ".service" }

// serviceOf returns the shipped unit with m's paths.
func serviceOf(t *testing.T, m *lab.Member) string {
	t.Helper()
	raw := must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "docs/systemd/theseusd.service")))
	text := strings.ReplaceAll(string(raw), "/opt/theseus/bin", m.Bin())
	return text + fmt.Sprintf("\n[Service]\nUser=nobody\nExecStart=\nExecStart=%s %s\nReadWritePaths=%s\nWorkingDirectory=%s\nStandardOutput=append:%s\nStandardError=inherit\n",
		m.Binary(), strings.Join(m.Flags(), " "), m.Data(), m.Dir, m.Log())
}

func property(t *testing.T, s *lab.Machine, m *lab.Member, name string) string {
	t.Helper()
	return must[string](t)(s.Property(testContext(t), unit(m), name))
}

// active waits until m has notified systemd that it is ready.
func active(t *testing.T, s *lab.Machine, m *lab.Member) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, m.Name+" to be active", func() (bool, error) {
		state, err := s.Property(ctx, unit(m), "ActiveState")
		if err == nil && state != "active" {
			err = fmt.Errorf("it is %s", state)
		}
		return err == nil, err
	}))
}

// shortWatchdog is short enough that missing watchdog pings kill the daemon within a test.
const shortWatchdog = "WatchdogSec=5s"

func TestSystemd_SecurityRating(t *testing.T) {
	t.Parallel()
	const most = 3.0
	out := must[string](t)(lab.Output(testContext(t), builder.Root(), []string{"PATH=" + os.Getenv("PATH"), "LANG=C"},
		"systemd-analyze", "security", "--offline=true", "--no-pager", "docs/systemd/theseusd.service"))
	_, end, _ := strings.Cut(out, "Overall exposure level for theseusd.service: ")
	rating, _, _ := strings.Cut(end, " ")
	if n, err := strconv.ParseFloat(rating, 64); err != nil || n > most {
		t.Errorf("the unit is rated %q, more than %v:\n%s", rating, most, out)
	}
	out = must[string](t)(lab.Output(testContext(t), "", nil, "systemd-analyze", "--version"))
	with := " with systemd " + strings.Fields(out)[1]
	docs := string(must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "docs/install.md"))))
	if said := "rates its exposure " + rating + with; strings.Contains(docs, with+" (10 is the worst") && !strings.Contains(docs, said) {
		t.Errorf("docs/install.md does not say that systemd-analyze %s", said)
	}
}

// leavesOneBehind is a hook that starts a process in a new session, and exits once that process runs. The
// process can be identified by its environment.
const leavesOneBehind = `#!/bin/sh
mark=$(mktemp -u)
LEFT=$0 setsid sh -c ': >"$0"; exec sleep 86400' "$mark" >/dev/null 2>&1 &
until [ -e "$mark" ]; do sleep 0.01; done
`

// The first package has migrations of all phases, which must not reach the member's files.
func TestSystemd_UpgradeKeepsPID(t *testing.T) {
	t.Parallel()
	hook := ""
	c, s := underSystemd(t, func(p *lab.Plan) {
		hook = filepath.Join(p.Dir, "hook")
		check(t, os.WriteFile(hook, []byte(leavesOneBehind), 0o755))
		p.Prepare = func(m *lab.Member) error {
			m.Args = append(m.Args, "--drain-hook", hook)
			return nil
		}
	}, shortWatchdog, "Environment=THESEUS_ADMIN_PASSWORD=once")
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	main := map[string]string{}
	for _, m := range c.Members {
		main[m.Name] = property(t, s, m, "MainPID")
	}
	check(t, c.CreateProfile(ctx, c.Members[0], "phases"))
	packages := []string{inPhases(t, v110), unsigned(t, v120)}
	for i, b := range []lab.Build{v110, v120} {
		check(t, c.Staged(ctx, c.Members[1], packages[i]))
		if i == 0 {
			checkSandbox(t, c)
		}
		check(t, c.Run(ctx, c.Members[1], quick))

		if end := followed(t, c); end.Status != "finished" || !end.Completed {
			t.Fatalf("the upgrade ended %+v", end)
		}

		until(t, c, c.Members[1], "the tasks to be done", func(lab.Status) bool {
			return slices.Contains([]string{"completed", "none"}, string(progress(t, c, c.Members[1]).State))
		})
		runs(t, c, before, b, samePID)
		for _, m := range c.Members {
			active(t, s, m)
			for name, want := range map[string]string{"NRestarts": "0", "MainPID": main[m.Name], "StatusText": "serving, version " + b.Version} {
				if got := property(t, s, m, name); got != want {
					t.Errorf("%s of %s is %q, want %q", name, m.Name, got, want)
				}
			}
		}
	}
	notedInPhases(t, c, c.Members[0])
	leastPrivilege(t, c, hook)
}

// checkSandbox checks that every member can fully sandbox migrations and hooks.
func checkSandbox(t *testing.T, c *lab.Cluster) {
	t.Helper()
	a := must[lab.Answer](t)(c.Do(testContext(t), c.Members[0], get("/api/v3/system/upgrade/check")))
	if a.Status != http.StatusOK || strings.Contains(string(a.Body), `"confinement"`) {
		t.Errorf("the check is answered %d %s", a.Status, a.Body)
	}
}

// leastPrivilege checks the members' privileges after upgrades, and that no hook process remains.
func leastPrivilege(t *testing.T, c *lab.Cluster, hook string) {
	t.Helper()
	for _, m := range c.Members {
		p, _ := m.Daemon()
		for field, want := range map[string]string{"CapEff": "0000000000000000", "CapBnd": "0000000000000000", "NoNewPrivs": "1"} {
			if got := must[string](t)(p.Status(field)); got != want {
				t.Errorf("%s of %s is %s", field, m.Name, got)
			}
		}
	}
	if left := processesWith(t, "LEFT="+hook); len(left) > 0 {
		t.Errorf("hooks have left %v", left)
	}
	if found := processesWith(t, "THESEUS_ADMIN_PASSWORD=once"); len(found) > 0 {
		t.Errorf("after an upgrade the first password is in %v", found)
	}
}

// systemd kills the watcher with the daemon, so ExecStartPre reverts a build that crashes. The watcher
// reverts a build that hangs, and kills it once.
func TestSystemd_BadBuildReverted(t *testing.T) {
	t.Parallel()
	for _, bad := range []struct{ fault, says, restarts string }{
		{"exit", "died 3 times", "3"},
		{"hang-late", "heartbeat", "1"},
		{"segv", "died 3 times", "3"},
		{"hang-early", "heartbeat", "1"},
	}[:badUnits] {
		t.Run(bad.fault, func(t *testing.T) {
			t.Parallel()
			c, s := underSystemd(t, nil)
			ctx := testContext(t)
			before := must[lab.Snapshot](t)(c.Look(ctx))
			check(t, c.Staged(ctx, c.Members[0], unsigned(t, lab.Build{Version: "1.1.0", Fault: bad.fault})))
			check(t, c.Run(ctx, c.Members[0], endless))

			end := followed(t, c)

			if end.Status != "failed" || !strings.Contains(end.Final, bad.says) {
				t.Errorf("the upgrade ended %+v", end)
			}
			checkRecovered(t, c, s, before, bad.restarts)
		})
	}
}

// checkRecovered checks that only one member was restarted, the given number of times, and that the cluster is
// unchanged and accepts writes.
func checkRecovered(t *testing.T, c *lab.Cluster, s *lab.Machine, before lab.Snapshot, restarts string) {
	t.Helper()
	ctx := testContext(t)
	var got []string
	for _, m := range c.Members {
		check(t, m.AwaitReady(ctx))
		active(t, s, m)
		if n := property(t, s, m, "NRestarts"); n != "0" {
			got = append(got, n)
		}
	}
	if diff := cmp.Diff([]string{restarts}, got); diff != "" {
		t.Errorf("restarts by systemd: %s", diff)
	}
	runs(t, c, before, v100, anyPID)
	check(t, c.CreateProfile(ctx, c.Members[0], "after"))
}

// operator is a root shell on a machine, in its shared directory.
type operator struct {
	t   *testing.T
	m   *lab.Machine
	dir string
}

func (o operator) types(script string) string {
	o.t.Helper()
	out, err := o.m.Output(testContext(o.t), "bash", "-euo", "pipefail", "-c", "exec 2>&1; cd "+o.dir+"; "+script)
	o.t.Logf("%s\n%s", script, out)
	check(o.t, err)
	return strings.TrimSpace(out)
}
