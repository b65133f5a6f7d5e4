package e2e

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Three pipelines make two releases each at once, while kv has a backfill that does not end. None names another's upgrade.
func TestService_TeamsDeployAtOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey, p.Prepare = "", lab.WithServices })
	ctx, data := testContext(t), newSharedData(t)
	const healthy = "start: exit 0\nstop: exit 0\nprobe-timeout: 5m\nhealthy: exit 0\n"
	build := func(name, version, fields string) string {
		return must[string](t)(lab.ShellService{Name: name, Fields: fields}.Build(ctx, c, version))
	}
	files := map[string][]string{}
	for _, name := range []string{"kv", "blog", "git", "shop"} {
		check(t, lab.ShellService{Name: name, Fields: healthy}.Adopt(ctx, c))
		files[name] = []string{build(name, "1.0.1", healthy), build(name, "1.0.2", healthy)}
	}
	files["git"][0] = build("git", "1.0.1", "start: grep -qv 1.0.1 \"$THESEUS_ROOT/opt/git/version\"\nstop: exit 0\nhealthy: exit 0\n")
	upgrade := upgradeCommands{t, ctx, c}

	migrations := strings.NewReplacer("/opt/kv/release", "/opt/kv/version").Replace(data.migrations())
	upgrade.succeeds("", "stage", build("kv", "1.0.1", healthy+migrations+"\n"))
	upgrade.succeeds("", "start", "kv@1.0.1", "--probation", "0s", "--soak", "0s")
	migrationWhen(t, c, "fill", isAQuarterDone)

	var pipelines errgroup.Group
	for i, name := range []string{"blog", "git", "shop"} {
		ship := func(file string) (string, error) {
			return c.CLI(ctx, c.Members[i], "system", "upgrade", file, "--probation", "0s", "--soak", "1h")
		}
		pipelines.Go(func() error {
			if out, err := ship(files[name][0]); (err != nil) != (name == "git") {
				t.Errorf("the first release of %s ends with %v:\n%s", name, err, out)
			}
			_, err := ship(files[name][1])
			return err
		})
	}
	check(t, pipelines.Wait())

	upgrade.succeeds(`"completed": true`, "status", "shop@1.0.1", "-o", "json")
	upgrade.succeeds("has ended the soak of shop 1.0.1", "status", "shop", "-o", "json")
	upgrade.fails("blog@1.0.2, git@1.0.2, kv@1.0.1, shop@1.0.2", "rollback")

	// Only the upgrade of its own service bars a team's verification.
	upgrade.fails("kv 1.0.1 is in progress", "verify")
	upgrade.fails("kv 1.0.1 is in progress", "verify", "kv")
	upgrade.fails("which no host runs", "verify", "shop@1.0.1")
	upgrade.fails(`no host has a service "shob"`, "verify", "shob")
	if out := must[string](t)(upgrade.run([]string{"verify", "shop@1.0.2", "-o", "table"})); !strings.Contains(out, "shop") || strings.Contains(out, "blog") {
		t.Errorf("the verification of shop prints:\n%s", out)
	}

	// The dashboard shows each open upgrade, and acts on the chosen one.
	page := dashboard(t, newBrowser(t), c.Members[0], browser.Desk, "admin", adminPassword(t, c))
	check(t, page.Visit("Services"))
	shows(t, page, "blog 1.0.2", "soaking", "kv 1.0.1")
	checkAccessible(t, page)
	check(t, page.Click("upgrade to blog 1.0.2"))
	confirm(t, page, "Roll back to blog 1.0.1")
	check(t, lab.Until(ctx, "the end of the rollback", func() (bool, error) {
		out, err := upgrade.run([]string{"status", "blog@1.0.2", "-o", "json"})
		return strings.Contains(out, `"roll-back": "done"`), err
	}))
	rolledBack := must[string](t)(upgrade.run([]string{"history", "blog", "-o", "json"}))
	upgrade.succeeds("", "rollback", "blog@1.0.2")
	upgrade.succeeds(rolledBack, "history", "blog", "-o", "json") // the repeated command has changed nothing
	prints(t, c, "run list", "blog 1.0.2", "git 1.0.2", "kv 1.0.1", "shop 1.0.2")
	for name, want := range map[string]string{"blog": "1.0.1", "git": "1.0.2", "kv": "1.0.1", "shop": "1.0.2"} {
		for _, m := range c.Members {
			if got := strings.TrimSpace(string(must[[]byte](t)(os.ReadFile(m.Root() + "/opt/" + name + "/version")))); got != want {
				t.Errorf("%s has %s %s, want %s", m.Name, name, got, want)
			}
		}
	}

	// Others' packages have not cut the migrations of kv short.
	check(t, os.WriteFile(data.dir+"/go", nil, 0o644))
	check(t, lab.Until(ctx, "the contract migration", func() (bool, error) { return strings.HasSuffix(data.read("journal"), "drop"), nil }))
	data.hasHad("add 1.0.1 1.0.0", "fill 1.0.1", "drop")
	upgrade.succeeds(`"`+string(model.OutcomeSoaking)+`"`, "status", "git", "-o", "json")
}
