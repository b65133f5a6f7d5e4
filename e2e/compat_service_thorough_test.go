//go:build thorough

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
)

const failsOn109 = "start: grep -qv 1.0.9 \"$THESEUS_ROOT/opt/shop/version\"\nstop: exit 0\nprobe-timeout: 5m\nhealthy: exit 0\n"

// Release 1.7 has one place for all upgrades. This build takes over what it finds there, and goes on beside it.
func TestRelease_OpenUpgradeOfService(t *testing.T) {
	t.Parallel()
	for state, c := range map[string]struct{ version, before, status, after, runs string }{
		"staged":  {"1.0.2", "stage FILE", "staged", "start shop --probation 0s", "1.0.2"},
		"soaking": {"1.0.2", "FILE --probation 0s --soak 1h", "finished", "rollback shop@1.0.2", "1.0.1"},
		"failed":  {"1.0.9", "FILE --probation 0s", "failed", "rollback shop --to 1.0.1", "1.0.1"},
	} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			old := binaries(t, buildOf(release17, v100.Version))
			cluster := newCluster(t, func(p *lab.Plan) { p.Size, p.Bin, p.TrustedKey, p.Prepare = 1, old, "", lab.WithServices })
			ctx := testContext(t)
			upgrade := upgradeCommands{t, ctx, cluster}
			shop, blog := lab.ShellService{Name: "shop", Fields: failsOn109}, lab.ShellService{Name: "blog", Fields: healthByFiles.Fields}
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

// scriptOf17 has the commands of release 1.7's manual for one service. None names an upgrade.
const scriptOf17 = `
runs() { grep -x "$1" "$ROOT/opt/shop/version"; }
theseus system upgrade shop-1.0.1.zip --probation 0s --soak 10m
theseus system upgrade complete
theseus system upgrade complete
theseus system upgrade verify
runs 1.0.1

theseus system upgrade shop-1.0.2.zip --probation 0s
theseus system upgrade rollback
runs 1.0.1
theseus system upgrade unstage

code=0; theseus system upgrade shop-1.0.9.zip --probation 0s || code=$?
test $code = 7
theseus system upgrade why
theseus system upgrade unstage

theseus system upgrade stage shop-1.0.3.zip
theseus system upgrade check
theseus system upgrade start --probation 0s --hold
theseus system upgrade status --follow
theseus system upgrade complete
theseus system upgrade history -o json | grep -F 1.0.3
theseus service restart shop --probation 0s
runs 1.0.3
`

// The release itself shows that the script is right.
func TestRelease_ScriptForOneService(t *testing.T) {
	t.Parallel()
	old, current := binaries(t, buildOf(released.Newest(), v100.Version)), binaries(t, v100)
	for name, c := range map[string]struct{ members, cli string }{
		"the release": {old, old}, "its CLI": {current, old}, "this build": {current, current},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newCluster(t, func(p *lab.Plan) { p.Bin, p.TrustedKey, p.Prepare = c.members, "", lab.WithServices })
			ctx, m := testContext(t), cluster.Members[0]
			shop := lab.ShellService{Name: "shop", Fields: failsOn109}
			check(t, shop.Adopt(ctx, cluster))
			for _, version := range []string{"1.0.1", "1.0.2", "1.0.3", "1.0.9"} {
				must[string](t)(shop.Build(ctx, cluster, version))
			}
			env := append(cluster.Environment(m), "PATH="+c.cli+":"+os.Getenv("PATH"), "ROOT="+m.Root())
			must[string](t)(lab.Output(ctx, m.Dir, env, "sh", "-exc", scriptOf17))
		})
	}
}
