//go:build thorough

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
)

// The newest release has one place for all upgrades. This build takes over what it finds there, and goes on beside it.
func TestRelease_OpenUpgradeOfService(t *testing.T) {
	t.Parallel()
	const fields = "start: grep -qv 1.0.9 \"$THESEUS_ROOT/opt/shop/version\"\nstop: exit 0\nprobe-timeout: 5m\nhealthy: exit 0\n"
	for state, c := range map[string]struct{ version, before, status, after, runs string }{
		"staged":  {"1.0.2", "stage FILE", "staged", "start shop --probation 0s", "1.0.2"},
		"soaking": {"1.0.2", "FILE --probation 0s --soak 1h", "finished", "rollback shop@1.0.2", "1.0.1"},
		"failed":  {"1.0.9", "FILE --probation 0s", "failed", "rollback shop --to 1.0.1", "1.0.1"},
	} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			old := binaries(t, buildOf(released.Newest(), v100.Version))
			cluster := newCluster(t, func(p *lab.Plan) { p.Size, p.Bin, p.TrustedKey, p.Prepare = 1, old, "", lab.WithServices })
			ctx := testContext(t)
			upgrade := upgradeCommands{t, ctx, cluster}
			shop, blog := lab.ShellService{Name: "shop", Fields: fields}, lab.ShellService{Name: "blog", Fields: healthByFiles.Fields}
			check(t, shop.Adopt(ctx, cluster))
			check(t, blog.Adopt(ctx, cluster))
			upgrade.succeeds("", must[string](t)(shop.Build(ctx, cluster, "1.0.1")), "--probation", "0s", "--soak", "0s")
			statusWhen(t, cluster, cluster.Members[0], "the completion", func(s lab.Status) bool { return s.Completed })
			file := must[string](t)(shop.Build(ctx, cluster, c.version))
			if out, err := upgrade.run(strings.Fields(strings.Replace(c.before, "FILE", file, 1))); (err != nil) != (state == "failed") {
				t.Fatalf("%v:\n%s", err, out)
			}

			swapAll(t, cluster, v100)
			cluster.UseCLI(binaries(t, v100))
			awaitFeatures(t, cluster)
			upgrade.succeeds("", must[string](t)(blog.Build(ctx, cluster, "1.0.1")), "--probation", "0s", "--soak", "1h")
			upgrade.succeeds(`"status": "`+c.status+`"`, "status", "shop@"+c.version, "-o", "json")
			upgrade.succeeds("", strings.Fields(c.after)...)
			if state == "staged" {
				upgrade.succeeds("", "status", "shop", "--follow")
			}
			if got := string(must[[]byte](t)(os.ReadFile(cluster.Members[0].Root() + "/opt/shop/version"))); got != c.runs+"\n" {
				t.Errorf("the host has shop %s, want %s", got, c.runs)
			}
			if state == "staged" {
				return
			}
			upgrade.fails("no completed release", "rollback", "shop", "--to", "0.9.0")
			upgrade.succeeds("", must[string](t)(shop.Build(ctx, cluster, "1.0.3")), "--probation", "0s", "--soak", "0s")
			upgrade.succeeds("", "rollback", "shop", "--to", "1.0.1", "--probation", "0s")
		})
	}
}
