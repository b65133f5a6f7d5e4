package e2e

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// heldAfter starts an upgrade that pauses when n members are done.
func heldAfter(t *testing.T, c *lab.Cluster, m *lab.Member, options string) lab.Status {
	t.Helper()
	check(t, c.Staged(testContext(t), m, archive(t, v110)))
	check(t, c.Run(testContext(t), m, options))
	return until(t, c, m, "the upgrade to pause", func(s lab.Status) bool { return s.Paused != nil && s.Working == "" })
}

// done returns the members that s shows as done.
func done(c *lab.Cluster, s lab.Status) (all []*lab.Member) {
	for _, n := range s.Nodes {
		if n.Step == "done" {
			all = append(all, c.Named(n.Name))
		}
	}
	return all
}

// Covers rule S8 of docs/dev/protocol.md.
func TestOlderLeader_TransfersLeadership(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	old := leaderOf(t, c, c.Members[0])
	newer := done(c, heldAfter(t, c, old, `{"probation":"0s","holdAfter":2}`))
	check(t, c.Transfer(ctx, newer[0]))
	check(t, lab.Until(ctx, "the floor to be on record", func() (bool, error) { return logged(newer[0], "the minimum leader version is 1.1.0") }))

	a, err := c.Do(ctx, newer[0], lab.Text("POST", "/api/v3/system/consensus/transfer", "", `{"to":"`+old.Name+`"}`))
	answered(t, a, err, http.StatusAccepted)
	check(t, lab.Until(ctx, "it to have led", func() (bool, error) { return logged(old, "this member leads the cluster") }))

	check(t, lab.Until(ctx, "a newer member to lead again", func() (bool, error) {
		l, err := c.Leader(ctx, old)
		return err == nil && l != old, nil
	}))
	asked(t, c, old, resumePath)
	if end := followed(t, c); end.Status != "finished" || !end.Completed {
		t.Errorf("upgrade ended as %+v", end)
	}
}

// logged reports whether m's log contains what.
func logged(m *lab.Member, what string) (bool, error) {
	raw, err := os.ReadFile(m.Log())
	return strings.Contains(string(raw), what), err
}
