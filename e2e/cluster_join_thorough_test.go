//go:build thorough

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// fillSize makes a package large enough to be worth a log compaction.
const fillSize = 64 << 20

func TestJoin_KilledDuringSnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Bin, p.TrustedKey = binaries(t, crash100), "" })
	ctx := testContext(t)
	big := filepath.Join(t.TempDir(), "big.zip")
	check(t, lab.Enlarge(unsigned(t, v110), big, fillSize))
	check(t, c.Staged(ctx, c.Members[0], big))
	want := archives(t, c.Members[0])
	for i, k := range joinKills(t) {
		t.Run(k.point+"/"+k.when, func(t *testing.T) {
			m := joiner(t, c, fmt.Sprintf("j%d", i), k)
			joinAfterCrash(t, c, m, want)
			leave(t, c, m)
		})
	}
}

// joinKills returns the crashes to inject during snapshot installation: a random sample, or all of them in
// `make thorough`.
func joinKills(t *testing.T) (all []kill) {
	t.Helper()
	for _, point := range points(t, true) {
		all = append(all, kill{point: point, when: "before"}, kill{point: point, when: "after"})
	}
	seed(t).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(joinDeaths, len(all))]
}

// joiner returns a new member that will crash at k.
func joiner(t *testing.T, c *lab.Cluster, name string, k kill) *lab.Member {
	t.Helper()
	p := lab.Plan{Dir: filepath.Dir(c.Members[0].Dir), Bin: binaries(t, crash100)}
	m := must[*lab.Member](t)(p.Install(len(c.Members)))
	m.Name = name
	check(t, os.Mkdir(filepath.Dir(crashMarker(m)), 0o755))
	check(t, withCrashPoint(k)(m))
	return m
}

// joinAfterCrash joins m, restarts it after its one crash, and waits until it has exactly the wanted packages.
// The first snapshot was never acknowledged, so the leader may resend it, and m briefly holds two
// generations.
func joinAfterCrash(t *testing.T, c *lab.Cluster, m *lab.Member, want []string) {
	t.Helper()
	ctx := testContext(t)
	defer func() { check(t, m.Kill(ctx)) }()
	check(t, c.Invite(ctx, m))
	check(t, m.Start())
	check(t, lab.Until(ctx, "a death", func() (bool, error) { return dead(m), nil }))
	check(t, lab.Until(ctx, "the process to be gone", m.Gone))
	check(t, m.Start())
	check(t, m.AwaitReady(ctx))
	check(t, c.AwaitVoter(ctx, m))
	check(t, lab.Until(ctx, "one generation with the staged archive", func() (bool, error) {
		return slices.Equal(bases(archives(t, m)), bases(want)), nil
	}))
}

// bases returns the base names of paths.
func bases(paths []string) []string {
	names := make([]string, len(paths))
	for i, p := range paths {
		names[i] = filepath.Base(p)
	}
	return names
}

// leave removes m from the cluster and deletes its directory.
func leave(t *testing.T, c *lab.Cluster, m *lab.Member) {
	t.Helper()
	ctx := testContext(t)
	peers, err := c.Peers(ctx, c.Members[0])
	check(t, err)
	for _, p := range peers {
		if p.Name == m.Name {
			a, err := c.Do(ctx, c.Members[0], lab.Request{Method: "DELETE", Path: "/api/v3/system/consensus/node/" + p.ConsensusID})
			answered(t, a, err, http.StatusOK)
		}
	}
	check(t, os.RemoveAll(m.Dir))
}
