package e2e

import (
	"context"
	"net/http"
	"os"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// v120 follows 1.1.0 and can read its data.
var v120 = lab.Build{Version: "1.2.0", Tags: v110.Tags}

func TestLateMember_CatchesUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	away := followers(t, c)[1]
	check(t, away.Stop(ctx))

	upgradedWithout(t, c, v110, away)
	if s := must[lab.Status](t)(c.Status(ctx, allBut(c, away)[0])); s.Completed {
		t.Error("the upgrade completed before a member caught up")
	}
	check(t, away.Start())

	check(t, lab.Until(ctx, "completion", func() (bool, error) {
		s, err := c.Status(ctx, allBut(c, away)[0])
		return s.Completed, err
	}))
	runs(t, c, before, v110, anyPID)
}

// allBut returns all members except away.
func allBut(c *lab.Cluster, away *lab.Member) []*lab.Member {
	var rest []*lab.Member
	for _, m := range c.Members {
		if m != away {
			rest = append(rest, m)
		}
	}
	return rest
}

// upgradedWithout runs an upgrade to its end while away is down.
func upgradedWithout(t *testing.T, c *lab.Cluster, b lab.Build, away *lab.Member) {
	t.Helper()
	ctx := testContext(t)
	m := allBut(c, away)[0]
	f := must[*os.File](t)(os.Open(archive(t, b)))
	defer f.Close()
	a, err := c.Do(ctx, m, lab.Request{Method: "POST", Path: lab.StagePath + "?exclude=" + away.Name, Body: f, Size: -1})
	answered(t, a, err, http.StatusCreated)
	check(t, c.Run(ctx, m, `{"probation":"1s","ignore":["quorum"],"exclude":["`+away.Name+`"]}`))
	check(t, lab.Until(ctx, "the others to finish", func() (bool, error) {
		s, err := askAny(ctx, c, away)
		if s.Status == string(model.PhaseFailed) {
			t.Fatalf("failed: %s", s.Final)
		}
		return s.Status == string(model.PhaseFinished), err
	}))
}

// askAny returns the status from any member that responds.
func askAny(ctx context.Context, c *lab.Cluster, away *lab.Member) (s lab.Status, err error) {
	for _, m := range allBut(c, away) {
		ask, cancel := context.WithTimeout(ctx, lab.StaleAfter)
		s, err = c.Status(ask, m)
		cancel()
		if err == nil {
			return s, nil
		}
	}
	return s, err
}
