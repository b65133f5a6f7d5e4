package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Two pipelines share a cluster. The first one ends after its soak, while the second one's upgrade soaks.
func TestService_CommandsActOnNamedUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.TrustedKey, p.Prepare = 1, "", lab.WithServices })
	ctx, m := testContext(t), c.Members[0]
	named := func(name string) lab.ShellService { return lab.ShellService{Name: name, Fields: healthByFiles.Fields} }
	files := map[string]string{}
	for _, name := range []string{"shop", "git"} {
		check(t, named(name).Adopt(ctx, c))
		files[name] = must[string](t)(named(name).Build(ctx, c, "1.0.1"))
	}
	upgrade := upgradeCommands{t, ctx, c}
	upgrade.succeeds("", files["shop"], "--probation", "0s", "--soak", "0s")
	statusWhen(t, c, m, "the completion", func(s lab.Status) bool { return s.Completed })
	upgrade.succeeds("", files["git"], "--probation", "0s", "--soak", "1h")

	for _, verb := range []string{"rollback", "complete", "unstage"} {
		upgrade.fails("run `theseus system upgrade "+verb+" git@1.0.1`", verb)
	}
	upgrade.fails("shop 1.0.1 was completed", "rollback", "shop@1.0.1")
	upgrade.fails("the cluster now has git@1.0.1", "rollback", "git@1.0.0")
	upgrade.fails("does not name an upgrade", "rollback", "./git.zip")
	upgrade.fails("the upgrade of shop is not open", "progress", "shop")
	upgrade.succeeds(`"name": "shop@1.0.1"`, "complete", "shop@1.0.1", "-o", "json")
	upgrade.succeeds(`"name": "shop@1.0.1"`, "status", "shop", "-o", "json")
	upgrade.succeeds("theseus system upgrade rollback git@1.0.1", "why", "git", "-o", "table")
	endsAs(t, statusWhen(t, c, m, "the status", func(lab.Status) bool { return true }), model.OutcomeSoaking)

	upgrade.succeeds("", "rollback", "git@1.0.1")
	endsAs(t, statusWhen(t, c, m, "the rollback", func(s lab.Status) bool { return s.Status == "failed" }), model.OutcomeRolledBack)

	// Only the next package of the same name replaces that upgrade.
	next := func(name, version string) string { return must[string](t)(named(name).Build(ctx, c, version)) }
	upgrade.succeeds("", next("shop", "1.0.2"), "--probation", "0s", "--soak", "1h")
	upgrade.fails("0.9.0", next("git", "0.9.0"))
	upgrade.fails("git@1.0.1, shop@1.0.2", "pause")
	upgrade.fails("its only instance on n1", next("shop", "1.0.3"), "--no-outage")
	upgrade.succeeds(`"soaking"`, "status", "shop", "-o", "json")
	upgrade.succeeds("git was rolled back", "why", "git", "-o", "table")
	upgrade.succeeds("", next("git", "1.0.2"), "--probation", "0s", "--soak", "1h")
	upgrade.succeeds(`"name": "git@1.0.2"`, "status", "git", "-o", "json")
	upgrade.succeeds(`"rolled-back"`, "status", "git@1.0.1", "-o", "json")
}

// upgradeCommands runs `theseus system upgrade` through the first member of a cluster.
type upgradeCommands struct {
	t       *testing.T
	ctx     context.Context
	cluster *lab.Cluster
}

func (u upgradeCommands) run(args []string) (string, error) {
	return u.cluster.CLI(u.ctx, u.cluster.Members[0], append([]string{"system", "upgrade"}, args...)...)
}

func (u upgradeCommands) succeeds(output string, args ...string) {
	u.t.Helper()
	if out, err := u.run(args); err != nil || !strings.Contains(out, output) {
		u.t.Fatalf("%q: %v, want %q in:\n%s", args, err, output, out)
	}
}

func (u upgradeCommands) fails(reason string, args ...string) {
	u.t.Helper()
	if out, err := u.run(args); err == nil || !strings.Contains(err.Error(), reason) {
		u.t.Fatalf("%q: %v, want a refusal with %q:\n%s", args, err, reason, out)
	}
}
