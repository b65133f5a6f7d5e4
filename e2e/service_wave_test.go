package e2e

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// webService is down while the file "down" exists on its host, and its start waits while the file "hold"
// exists. It logs its stops and starts to one file for all hosts. Version 1.0.2 is unhealthy on n4.
var webService = lab.ShellService{Name: "web", Fields: `max-unavailable: 60%
stop: cd "$THESEUS_ROOT"; test -e down || { touch down; echo stop >> ../../web.log; }
start: cd "$THESEUS_ROOT"; while test -e hold; do sleep 0.05; done; ! rm down || echo start >> ../../web.log
healthy: cd "$THESEUS_ROOT"; test ! -e down && test ! -e sick && test "$THESEUS_MEMBER $(cat opt/web/version)" != "n4 1.0.2"
`}

// mostDown returns the most instances that were stopped at once since the last call.
func mostDown(t *testing.T, c *lab.Cluster) (most int) {
	t.Helper()
	file, down := c.Members[0].Dir+"/../web.log", 0
	for line := range strings.Lines(string(must[[]byte](t)(os.ReadFile(file)))) {
		down += map[string]int{"stop\n": 1, "start\n": -1}[line]
		most = max(most, down)
	}
	check(t, os.Remove(file))
	return most
}

func wavesIn(s lab.Status) (waves []string) {
	for _, line := range s.Transcript {
		if words := strings.SplitN(line, " ", 4); len(words) == 4 && words[1] == "wave" {
			waves = append(waves, words[3])
		}
	}
	return waves
}

func TestService_Waves(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.Voters, p.TrustedKey, p.Prepare = 5, 3, "", lab.WithServices })
	ctx, n1 := testContext(t), c.Members[0]
	check(t, webService.Adopt(ctx, c))
	mark := func(name string, hosts ...*lab.Member) (unmark func()) {
		for _, m := range hosts {
			check(t, os.WriteFile(m.Root()+"/"+name, nil, 0o644))
		}
		return func() {
			for _, m := range hosts {
				check(t, os.Remove(m.Root()+"/"+name))
			}
		}
	}
	awaitDown := func(hosts ...*lab.Member) {
		check(t, lab.Until(ctx, "the wave to stop its instances", func() (bool, error) {
			return !slices.ContainsFunc(hosts, func(m *lab.Member) bool { _, err := os.Stat(m.Root() + "/down"); return err != nil }), nil
		}))
	}

	file := must[string](t)(webService.Build(ctx, c, "1.0.1"))
	check(t, c.Staged(ctx, n1, file))
	prints(t, c, "system upgrade plan", "one first, then waves of up to 3")
	refused(t, steer(t, c, "check", `{"maxUnavailable":"0%"}`), http.StatusBadRequest, "1% to 100%")
	if _, err := c.CLI(ctx, n1, "system", "upgrade", "start", "--max-unavailable", "4"); err == nil || !strings.Contains(err.Error(), "allows 3 of 5 hosts") {
		t.Fatalf("a higher limit than the manifest's: %v", err)
	}

	// n2 becomes unhealthy while the first host is down, and so uses up one slot in the wave.
	releaseFirst, releaseWave := mark("hold", n1), mark("hold", c.Members[2:4]...)
	check(t, c.Run(ctx, n1, noProbation))
	awaitDown(n1)
	cure := mark("sick", c.Members[1])
	releaseFirst()
	awaitDown(c.Members[2:4]...)
	prints(t, c, "system upgrade status", "wave 2 of web (n3, n4)")
	prints(t, c, "status", "web 1.0.1 (", "and 1.0.0 (", "healthy on", "unhealthy on n2")
	check(t, c.Members[2].Kill(ctx)) // in the middle of its turn
	check(t, c.Members[2].Start())
	cure()
	releaseWave()
	s := followed(t, c)
	endsAs(t, s, model.OutcomeCompleted, "every host runs web 1.0.1")
	if got, most := wavesIn(s), mostDown(t, c); !slices.Equal(got[:2], []string{"n1", "n3, n4"}) || most > 3 {
		t.Errorf("the waves were %q, with up to %d instances stopped", got, most)
	}

	// A host that adopts the service later gets the same package.
	late := c.Members[4]
	must[string](t)(c.CLI(ctx, late, "service", "release", "web", "--root", late.Root()))
	must[string](t)(c.CLI(ctx, late, "service", "adopt", file, "--root", late.Root(), "--yes"))
	digest := sha256.Sum256(must[[]byte](t)(os.ReadFile(file)))
	check(t, lab.Until(ctx, "the package to be due again, so that its upload does not count as received", func() (bool, error) {
		a, err := c.Do(ctx, n1, lab.Request{Method: "GET", Path: fmt.Sprintf("/api/v3/system/upgrade/stage?sha256=%x", digest)})
		return a.Status == http.StatusNotFound, err
	}))
	statusWhen(t, c, n1, "the late host's name", func(s lab.Status) bool { return s.Final == "every host but n5 runs web 1.0.1" })
	must[string](t)(c.CLI(ctx, n1, "system", "upgrade", file, "--probation", "0s", "--soak", "0"))
	if got := claims(followed(t, c)); !slices.Equal(got, []string{"n5"}) {
		t.Errorf("the repeated package went to %q", got)
	}

	// A version that fails on one host of a wave is rolled back, and reaches no further host.
	unstageNow(t, c)
	s = upgradedWith(t, c, must[string](t)(webService.Build(ctx, c, "1.0.2")), `{"probation":"0s","healthWait":"3s","onFailure":"rollback"}`)
	endsAs(t, s, model.OutcomeRolledBack)
	if slices.Contains(claims(s), "n5") {
		t.Errorf("n5 had a turn after the failure: %q", wavesIn(s))
	}
	for _, m := range c.Members {
		if version := must[[]byte](t)(os.ReadFile(m.Root() + "/opt/web/version")); string(version) != "1.0.1\n" {
			t.Errorf("%s has the files of %s", m.Name, version)
		}
	}

	unstageNow(t, c)
	check(t, c.AwaitService(ctx, "web", 5))
	must[string](t)(c.CLI(ctx, n1, "service", "restart", "web", "--probation", "0s", "--max-unavailable", "2"))
	if got := wavesIn(followed(t, c)); !slices.Equal(got, []string{"n1", "n2, n3", "n4, n5"}) {
		t.Errorf("the waves of the restart were %q", got)
	}
}
