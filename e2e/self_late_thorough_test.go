//go:build thorough

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// The member returns to a compacted log and unreadable records, with no package staged. It gets the second
// release from a peer.
func TestLateMember_MissedTwoReleases(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	away := followers(t, c)[1]
	check(t, c.CreateProfile(ctx, away, "kept"))
	check(t, away.Stop(ctx))
	for _, b := range []lab.Build{v110, v120} {
		upgradedWithout(t, c, b, away)
		completed(t, c, away)
		a, err := c.Unstage(ctx, allBut(c, away)[0])
		answered(t, a, err, http.StatusOK)
	}
	check(t, away.Start())

	image := must[string](t)(lab.FileImage(filepath.Join(binaries(t, v120), "theseusd")))
	check(t, lab.Until(ctx, away.Name+" to run 1.2.0 on probation or past it", func() (bool, error) {
		peers, err := c.Peers(ctx, allBut(c, away)[0])
		for _, p := range peers {
			if p.Name == away.Name && p.Image == image && !p.Offline {
				return true, err
			}
		}
		return false, err
	}))
	check(t, away.AwaitReady(ctx))
	if log := away.LogTail(1000); !strings.Contains(log, "store stopped") || !strings.Contains(log, "catching up with the cluster") {
		t.Error("the member did not stop at unreadable data, or did not take the release from a peer")
	}
	runs(t, c, before, v120, anyPID)
	a, err := c.Do(ctx, away, get("/api/v3/profiles/kept?consistent=true"))
	answered(t, a, err, http.StatusOK)
	check(t, lab.Until(ctx, "its attempt to be closed", func() (bool, error) {
		_, err := os.Stat(filepath.Join(away.Bin(), ".theseusd.attempt"))
		return os.IsNotExist(err), nil
	}))
}

func TestJoin_WhileStaged(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 2 })
	ctx := testContext(t)
	check(t, c.Staged(ctx, c.Members[0], archive(t, v110)))
	m := must[*lab.Member](t)(lab.Plan{Dir: filepath.Dir(c.Members[0].Dir), Bin: binaries(t, v100), TrustedKey: key(t, "release") + ".pub"}.Install(2))
	c.Members = append(c.Members, m)
	check(t, c.Join(ctx, m))
	check(t, lab.Until(ctx, "the archive on the disk of the joiner", func() (bool, error) { return len(archives(t, m)) == 1, nil }))
	before := must[lab.Snapshot](t)(c.Look(ctx))

	check(t, c.Run(ctx, m, quick))
	if end := followed(t, c); end.Status != string(model.PhaseFinished) || !end.Completed || len(end.Nodes) != 3 {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, samePID)
}

// completed completes the upgrade without away, and waits until a new feature is in use that older builds
// cannot read.
func completed(t *testing.T, c *lab.Cluster, away *lab.Member) {
	t.Helper()
	ctx := testContext(t)
	m := allBut(c, away)[0]
	a, err := c.Do(ctx, m, lab.Text("POST", "/api/v3/system/upgrade/complete", "", ""))
	check(t, err)
	refused(t, a, http.StatusConflict, away.Name, "complete without it")
	a, err = c.Do(ctx, m, lab.Text("POST", "/api/v3/system/upgrade/complete", "", `{"without":["`+away.Name+`"]}`))
	answered(t, a, err, http.StatusOK)
}
