package e2e

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func configure(m *lab.Member, text string) error {
	return os.WriteFile(filepath.Join(m.Dir, "config.yaml"), []byte(text), 0o644)
}

// withConfigFile gives each member a configuration file, and hooks that record their runs in the
// file hooks. The drain hook then runs the member's file on-drain, if there is one.
func withConfigFile(p *lab.Plan) {
	p.Prepare = func(m *lab.Member) error {
		hook := filepath.Join(m.Dir, "hook")
		m.Args = append(m.Args, "--config", filepath.Join(m.Dir, "config.yaml"), "--drain-hook", hook, "--post-hook", hook)
		script := "#!/bin/sh\ncd " + m.Dir + "\necho $THESEUS_HOOK $THESEUS_MEMBER >> ../hooks\n[ $THESEUS_HOOK = post ] || [ ! -e on-drain ] || . ./on-drain\n"
		return errors.Join(configure(m, ""), os.WriteFile(hook+".text", []byte(script), 0o755), lab.CopyFile(hook+".text", hook))
	}
}

func onDrain(t *testing.T, m *lab.Member, script string) {
	check(t, os.WriteFile(filepath.Join(m.Dir, "on-drain"), []byte(script+"\n"), 0o644))
}

func hookRuns(c *lab.Cluster) string {
	text, _ := os.ReadFile(filepath.Join(c.Members[0].Dir, "..", "hooks")) // the file is missing until a hook has run
	return string(text)
}

func restartFails(t *testing.T, c *lab.Cluster, code int, words ...string) {
	t.Helper()
	_, err := c.CLI(testContext(t), c.Members[0], "system", "restart")
	if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != code {
		t.Fatalf("got %v, want exit code %d", err, code)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%v\nlacks %q", err, w)
		}
	}
}

func metricsPublic(t *testing.T, c *lab.Cluster, m *lab.Member) bool {
	t.Helper()
	anonymous := *c
	anonymous.Auth = ""
	return must[lab.Answer](t)(anonymous.Do(testContext(t), m, get("/metrics"))).Status == http.StatusOK
}

func TestRestart_RefusesBadSettingAppliesGoodOne(t *testing.T) {
	t.Parallel()
	c := newCluster(t, withConfigFile)
	ctx, n1, n3 := testContext(t), c.Members[0], c.Members[2]
	load := must[*lab.Load](t)(c.StartLoad(ctx, 50*time.Millisecond))
	for _, m := range c.Members {
		check(t, configure(m, "metrics-public: true\n"))
	}
	for text, want := range map[string]string{
		"metrics-pubilc: true\n":                      `no setting "metrics-pubilc"`,
		"api-cert: /missing.pem\napi-key: /missing\n": "--api-key /missing",
	} {
		check(t, configure(n3, text))
		restartFails(t, c, 6, "n3: ", want, "no member was restarted")
	}
	if metricsPublic(t, c, n1) || hookRuns(c) != "" {
		t.Fatal("a refused restart has drained or restarted a member")
	}

	check(t, configure(n3, "metrics-public: true\n"))
	var j model.Job
	out := must[string](t)(c.CLI(ctx, n1, "system", "restart", "--format", "json"))
	if check(t, json.Unmarshal([]byte(out), &j)); j.State != model.JobDone || j.Done != 3 {
		t.Errorf("the job is %s", out)
	}
	tallies := load.Stop()
	if tallies.Failed() != 0 || tallies.Requests() == 0 {
		t.Errorf("%d of %d requests failed: %v", tallies.Failed(), tallies.Requests(), tallies.Failures())
	}
	for _, m := range c.Members {
		if !metricsPublic(t, c, m) {
			t.Errorf("%s has not applied the setting", m.Name)
		}
	}
	if !regexp.MustCompile(`^(drain n.\npost n.\n){3}$`).MatchString(hookRuns(c)) {
		t.Errorf("the turns overlap:\n%s", hookRuns(c))
	}
	if audit := must[string](t)(c.CLI(ctx, n1, "audit", "--class", "work")); !strings.Contains(audit, "made job restart") {
		t.Errorf("the audit trail lacks the restart:\n%s", audit)
	}
}
