//go:build thorough

package e2e

import (
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestManualUpgrade_ReplacedBinary(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	m := c.Members[0]
	swap(t, m, v120)
	awaitInfoErrors(t, c, m, "n1: its executable "+m.Binary()+" was replaced while it runs")
	check(t, m.Stop(ctx))
	refuses(t, m, "skips a minor version", "upgrade to 1.1.x first", "restore theseusd 1.0.0")

	swap(t, m, v110)
	serves(t, m)
	must[string](t)(c.CLI(ctx, m, "system", "upgrade", archive(t, v110), "--soak", "0"))
	var info model.Info
	check(t, c.Get(ctx, m, "/api/v3/info", &info))
	if info.ClusterVersion != "1.1.0" {
		t.Errorf("the cluster is at %s", info.ClusterVersion)
	}

	check(t, m.Stop(ctx))
	swap(t, m, v100)
	refuses(t, m, "the state is newer than this binary", "replace it with theseusd 1.1.0")
	swap(t, m, v110)
	must[string](t)(lab.Output(ctx, "", nil, "truncate", "--size=+1", m.Binary())) // another binary of the same version
	serves(t, m)
	awaitInfoErrors(t, c, m, "n1: runs 1.1.0 (sha256:", "`theseus system upgrade unstage`", "the same build of 1.1.0", "`theseus system upgrade FILE`")
	must[string](t)(c.CLI(ctx, m, "system", "upgrade", "unstage"))
	must[string](t)(c.CLI(ctx, m, "system", "upgrade", archive(t, v110), "--soak", "0"))
	if said := must[string](t)(infoErrors(ctx, c, m)); said != "" {
		t.Errorf("still reported: %s", said)
	}
}

func serves(t *testing.T, m *lab.Member) {
	t.Helper()
	check(t, m.Start())
	check(t, m.AwaitReady(testContext(t)))
}

// refuses checks that the daemon exits at once with all of words in its output.
func refuses(t *testing.T, m *lab.Member, words ...string) {
	t.Helper()
	_, err := lab.Output(testContext(t), m.Dir, nil, m.Binary(), m.Flags()...)
	var failed *lab.CommandError
	if !errors.As(err, &failed) {
		t.Fatalf("ended with error %v", err)
	}
	for _, w := range words {
		if !strings.Contains(failed.Stderr, w) {
			t.Errorf("output lacks %q: %s", w, failed.Stderr)
		}
	}
}
