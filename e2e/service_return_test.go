package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

func TestService_ReturnsToEarlierRelease(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey, p.Prepare = "", lab.WithServices })
	ctx, data := testContext(t), newSharedData(t)
	upgrade := upgradeCommands{t, ctx, c}
	fields := fmt.Sprintf(`start: test ! -e %[1]s/broken-$THESEUS_VERSION
stop: exit 0
probe-timeout: 5m
healthy: exit 0
backup: echo rows >"$THESEUS_BACKUP/dump"
before-rollback: echo leave $THESEUS_VERSION >>%[1]s/left
`, data.dir)
	check(t, lab.ShellService{Name: "kv", Fields: fields}.Adopt(ctx, c))
	build := func(version, migration, phase string) string {
		more := fmt.Sprintf("migrations:\n  - {name: %s, phase: %s, check: none, run: echo %[1]s >>%[3]s/journal}\n", migration, phase, data.dir)
		if migration == "" {
			more = ""
		}
		return must[string](t)(lab.ShellService{Name: "kv", Fields: fields + more}.Build(ctx, c, version))
	}
	ship := func(file string) {
		t.Helper()
		upgrade.succeeds("", file, "--probation", "0s", "--soak", "1h")
		upgrade.succeeds("", "complete", "kv")
	}
	runs := func(want string) {
		t.Helper()
		for _, m := range c.Members {
			if got := strings.TrimSpace(string(must[[]byte](t)(os.ReadFile(m.Root() + "/opt/kv/version")))); got != want {
				t.Fatalf("%s has kv %s, want %s", m.Name, got, want)
			}
		}
	}
	to := func(version string, flags ...string) []string {
		return append([]string{"rollback", "kv", "--to", version, "--probation", "0s"}, flags...)
	}
	second := build("1.0.2", "add", "expand")
	ship(build("1.0.1", "", ""))
	ship(second)
	ship(build("1.0.3", "widen", "expand"))

	// An expand migration promises only the release right before it.
	upgrade.fails("returns to 1.0.2", "rollback", "kv")
	upgrade.fails("the expand migration widen of kv 1.0.3 has run; the backup from before that is /", to("1.0.1")...)
	upgrade.fails("the expand migration add of kv 1.0.2 has run", to("1.0.0")...)
	upgrade.fails(`no completed release "0.9.0" of kv is on record`, to("0.9.0")...)
	upgrade.fails(`no host has adopted "vk"`, "rollback", "vk", "--to", "1.0.2")
	upgrade.fails("which no host runs", "rollback", "kv@1.0.1", "--to", "1.0.2")
	upgrade.succeeds("CAN RETURN TO", "history", "kv", "-o", "table")
	prints(t, c, "host history n2", "release by admin; restarted kv on 1.0.2, after 1.0.1")
	prints(t, c, "service show kv", "SINCE")

	for _, file := range must[[]string](t)(filepath.Glob(c.Members[1].Root() + "/usr/lib/theseus-services/kv/*/opt/kv/version")) {
		if string(must[[]byte](t)(os.ReadFile(file))) == "1.0.2\n" {
			check(t, os.WriteFile(file+".orig", nil, 0o644))
			upgrade.fails("/opt/kv/version.orig was added", to("1.0.2")...)
			check(t, os.Remove(file+".orig"))
		}
	}
	runs("1.0.3")

	leftOnce := strings.Repeat("leave 1.0.3\n", 2) + "leave 1.0.3"
	for _, step := range []string{"1.0.2", "1.0.2", "1.0.3"} { // the last one takes the return back
		upgrade.succeeds("", to(step)...)
		runs(step)
		if got := data.read("left"); got != leftOnce {
			t.Fatalf("after the return to %s, before-rollback has printed %q", step, got)
		}
	}

	check(t, os.WriteFile(data.dir+"/broken-1.0.0", nil, 0o644))
	upgrade.fails("start failed", to("1.0.0", "--ignore", "data")...)
	runs("1.0.3")
	check(t, os.Remove(data.dir+"/broken-1.0.0"))
	upgrade.succeeds("", to("1.0.0", "--ignore", "data")...)
	statusWhen(t, c, c.Members[0], "the completion", func(s lab.Status) bool { return s.Completed })
	upgrade.fails("was completed", "rollback", "kv") // the data may have been restored
	upgrade.succeeds("", to("1.0.0")...)
	upgrade.fails("ship its package", to("1.0.2")...)
	runs("1.0.0")
	data.hasHad("add", "widen")

	ship(second)
	page := dashboard(t, newBrowser(t), c.Members[0], browser.Desk, "admin", adminPassword(t, c))
	check(t, page.Visit("Services"))
	shows(t, page, "Earlier releases of kv", "may no longer fit 1.0.1")
	checkAccessible(t, page)
	confirm(t, page, "Go back to kv 1.0.0")
	statusWhen(t, c, c.Members[0], "the return", func(s lab.Status) bool { return s.Status == "finished" && !s.Completed })
	runs("1.0.0")

	ship(build("1.0.4", "drop", "contract"))
	migrationWhen(t, c, "drop", isMigrated)
	upgrade.fails("with the reason contract in", to("1.0.0")...)
	runs("1.0.4")
}

func TestService_ReturnsWithoutHostThatIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey, p.Prepare = "", lab.WithServices })
	ctx, late := testContext(t), c.Members[2]
	upgrade := upgradeCommands{t, ctx, c}
	shop := lab.ShellService{Name: "shop", Fields: healthByFiles.Fields}
	check(t, shop.Adopt(ctx, c))
	versions := func() (all string) {
		for _, m := range c.Members {
			all += strings.TrimSpace(string(must[[]byte](t)(os.ReadFile(m.Root()+"/opt/shop/version")))) + " "
		}
		return all
	}
	upgrade.succeeds("", must[string](t)(shop.Build(ctx, c, "1.0.1")), "--probation", "0s", "--soak", "1h")
	check(t, late.Stop(ctx))
	back := []string{"rollback", "shop", "--to", "1.0.0", "--probation", "0s", "--exclude", late.Name, "--ignore", "quorum"}
	check(t, lab.Until(ctx, "the advice", func() (bool, error) { // the members may have to elect a leader
		_, err := upgrade.run(back)
		return err != nil && strings.Contains(err.Error(), "--without "+late.Name), err
	}))
	upgrade.succeeds("", "complete", "shop", "--without", late.Name)
	upgrade.succeeds("", back...)
	if got := versions(); got != "1.0.0 1.0.0 1.0.1 " {
		t.Fatalf("the hosts have %s", got)
	}
	upgrade.succeeds("", "complete", "shop", "--without", late.Name)
	check(t, late.Start())
	check(t, lab.Until(ctx, "the host to catch up", func() (bool, error) { return versions() == "1.0.0 1.0.0 1.0.0 ", nil }))
}

const pipelineJob = "applications.md#A pipeline job"

func TestDocs_PipelineJob(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.TrustedKey, p.Prepare = 1, "", lab.WithServices })
	ctx, m := testContext(t), c.Members[0]
	check(t, lab.ShellService{Name: "shop", Fields: healthByFiles.Fields}.Adopt(ctx, c))
	script := blocksOf(t, filepath.Join(builder.Root(), "docs", pipelineJob))[0].code
	check(t, os.WriteFile(m.Dir+"/build", []byte("#!/bin/sh\necho $1 >dist/version\n"), 0o755))
	check(t, os.WriteFile(m.Dir+"/smoke-test", []byte("#!/bin/sh\ntest $BUILD_NUMBER != $BAD\n"), 0o755))
	env := append(c.Environment(m), "PATH="+binaries(t, v100)+":"+os.Getenv("PATH"), "HOME="+t.TempDir(), "THESEUS_PROBATION=0s")
	must[string](t)(lab.Output(ctx, m.Dir, env, "sh", "-ec", "sed /^version:/d service.yaml >shop.yaml; theseus package keygen --key packages.key"))
	for i, job := range []struct {
		soak, runs string
		isBad      bool
	}{{"1h", "1.0.1", false}, {"1h", "1.0.1", true}, {"0s", "1.0.1", true}, {"1h", "1.0.4", false}} {
		number, bad := fmt.Sprint(i+1), "none"
		if job.isBad {
			bad = number
		}
		out, err := lab.Output(ctx, m.Dir, append(env, "BUILD_NUMBER="+number, "BAD="+bad, "THESEUS_SOAK="+job.soak), "sh", "-ec", script)
		runs := strings.TrimSpace(string(must[[]byte](t)(os.ReadFile(m.Root() + "/opt/shop/version"))))
		if (err != nil) != job.isBad || runs != job.runs {
			t.Fatalf("job %s leaves %s, want %s; it ends with %v:\n%s", number, runs, job.runs, err, out)
		}
	}
	// A refused start leaves nothing in the way.
	added := m.Root() + "/opt/shop/added"
	check(t, os.WriteFile(added, nil, 0o644))
	if _, err := lab.Output(ctx, m.Dir, append(env, "BUILD_NUMBER=5"), "sh", "-ec", script); err == nil || !strings.Contains(err.Error(), "was added") {
		t.Fatalf("the job with drift ends with %v", err)
	}
	check(t, os.Remove(added))
	must[string](t)(lab.Output(ctx, m.Dir, append(env, "BUILD_NUMBER=6", "BAD=none", "THESEUS_SOAK=1h"), "sh", "-ec", script))
	// The variables of an upgrade must not hinder a plain rollback.
	must[string](t)(lab.Output(ctx, m.Dir, append(env, "THESEUS_SOAK=1h"), "sh", "-ec", "theseus system upgrade rollback shop"))
}
