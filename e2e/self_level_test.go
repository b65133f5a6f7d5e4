package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// A joiner would stop at data that it cannot read, so it is refused, with advice, before any data is sent.
func TestJoin_IncompatibleVersion(t *testing.T) {
	t.Parallel()
	for _, one := range []struct {
		cluster, build lab.Build
		says           string
	}{
		{v100, lab.Build{Version: "0.9.0"}, "n2 runs 0.9.0, and the cluster is at 1.0.0: start it with theseusd 1.0.0"},
		{v100, lab.Build{Version: "1.2.0"}, "upgrade to 1.1.x first: start it with theseusd 1.0.0"},
		{v110, behind, "start n2 with the theseusd that the members run"},
	} {
		c := newCluster(t, func(p *lab.Plan) { p.Size, p.Bin = 1, binaries(t, one.cluster) })
		ctx := testContext(t)
		m := furtherOf(t, c, one.build)
		check(t, c.Invite(ctx, m))
		check(t, m.Start())
		check(t, lab.Until(ctx, "it to give up", func() (bool, error) {
			_, runs := m.Daemon()
			return !runs, nil
		}))
		if log := m.LogTail(20); !strings.Contains(log, one.says) {
			t.Errorf("%s: output lacks %q", one.build.Version, one.says)
		}
		if peers := must[[]model.Peer](t)(c.Peers(ctx, c.Members[0])); len(peers) != 1 {
			t.Errorf("%s: was not refused: %v", one.build.Version, peers)
		}
		release := filepath.Join(binaries(t, one.cluster), "theseusd")
		_, err := lab.Output(ctx, "", nil, release, "seed", "--binary", m.Binary())
		check(t, err)
		copyOf(t, m.Binary(), release) // installing the cluster's version replaces the joiner's binary
		_, err = lab.Output(ctx, "", nil, filepath.Join(binaries(t, one.build), "theseusd"), "seed", "--binary", c.Members[0].Binary())
		check(t, err)
		copyOf(t, c.Members[0].Binary(), release) // but an existing member's binary is never replaced
	}
}

// behind has a higher version than v110, and a lower protocol level.
var behind = lab.Build{Version: "1.1.1"}

// copyOf checks that two files have the same content.
func copyOf(t *testing.T, path, as string) {
	t.Helper()
	got, want := must[string](t)(lab.FileImage(path)), must[string](t)(lab.FileImage(as))
	if got != want {
		t.Errorf("%s is %s, not %s as %s", path, got, want, as)
	}
}
