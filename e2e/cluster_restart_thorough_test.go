//go:build thorough

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// An upgrade is refused during a rolling restart, and vice versa. A rolling restart continues after its
// leader is lost.
func TestRestart_ExcludesUpgradeAndSurvivesLeaderLoss(t *testing.T) {
	t.Parallel()
	c := newCluster(t, withConfigFile)
	ctx, leader := testContext(t), must[*lab.Member](t)(c.Leader(testContext(t), c.Members[0]))
	m := followers(t, c)[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	gate := filepath.Join(t.TempDir(), "open")
	for _, one := range c.Members {
		check(t, configure(one, "metrics-public: true\n"))
		onDrain(t, one, "until [ -e "+gate+" ]; do sleep 0.1; done")
	}
	done := make(chan error, 1)
	go func() {
		out, err := c.CLI(ctx, leader, "system", "restart")
		t.Log(out)
		done <- err
	}()
	check(t, lab.Until(ctx, "a drain hook", func() (bool, error) { return hookRuns(c) != "", nil }))
	refused(t, steer(t, c, "run", ""), http.StatusConflict, "a rolling restart of the members is in progress")
	restartFails(t, c, 6, "a rolling restart is in progress")
	check(t, leader.Kill(ctx))
	check(t, leader.Start())
	check(t, leader.AwaitReady(ctx))
	check(t, os.WriteFile(gate, nil, 0o644))
	check(t, <-done)
	for _, one := range c.Members {
		if runs := strings.Count(hookRuns(c), "drain "+one.Name); !metricsPublic(t, c, one) || runs != 1 {
			t.Errorf("%s has not restarted exactly once:\n%s", one.Name, hookRuns(c))
		}
	}

	check(t, c.Run(ctx, m, endless))
	restartFails(t, c, 6, "the upgrade to 1.1.0 is in progress")
}

// If the settings become invalid after the check, the rolling restart stops. The member keeps serving, and
// its post hook runs.
func TestRestart_StopsIfSettingsBreakAfterCheck(t *testing.T) {
	t.Parallel()
	c := newCluster(t, withConfigFile)
	ctx, m := testContext(t), followers(t, c)[0]
	onDrain(t, m, "echo 'typo: 1' > config.yaml")
	restartFails(t, c, 1, m.Name+" was not restarted, and keeps serving", `no setting "typo"`)
	check(t, m.AwaitReady(ctx))
	check(t, lab.Until(ctx, "the post hook", func() (bool, error) { return strings.HasSuffix(hookRuns(c), "post "+m.Name+"\n"), nil }))
	onDrain(t, m, "")
	check(t, configure(m, ""))
	must[string](t)(c.CLI(ctx, m, "system", "restart"))

	check(t, lab.CopyFile(filepath.Join(binaries(t, v110), "theseusd"), m.Binary()+".new"))
	check(t, os.Rename(m.Binary()+".new", m.Binary()))
	restartFails(t, c, 6, "differs from the running binary")
}

// If a member passes the check but cannot start, no other member goes down.
func TestRestart_MemberDoesNotStart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, withConfigFile)
	ctx, m := testContext(t), followers(t, c)[0]
	onDrain(t, m, "mv data/tls/member.key key; mkdir data/tls/member.key")
	restartFails(t, c, 1, m.Name+" is not back after 5m")
	if !strings.HasSuffix(hookRuns(c), "drain "+m.Name+"\n") {
		t.Errorf("the restart went on:\n%s", hookRuns(c))
	}
	check(t, c.CreateProfile(ctx, c.Members[0], "still-writable"))
}

func TestRestart_SingleVoter(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { single(p); withConfigFile(p) })
	m := c.Members[0]
	check(t, configure(m, "metrics-public: true\n"))
	restartFails(t, c, 6, "--ignore quorum")
	must[string](t)(c.CLI(testContext(t), m, "system", "restart", "--ignore", "quorum"))
	if !metricsPublic(t, c, m) {
		t.Error("the setting is not applied")
	}
}
