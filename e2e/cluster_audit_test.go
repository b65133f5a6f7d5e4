package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// trail returns a member's up-to-date audit trail.
func trail(t *testing.T, c *lab.Cluster, m *lab.Member) (acts []model.Act) {
	t.Helper()
	check(t, c.Get(testContext(t), m, "/api/v3/audit?limit=1000&consistent=true", &acts))
	return acts
}

// actOf returns the audit entry that contains words.
func actOf(acts []model.Act, words string) (a model.Act, some bool) {
	i := slices.IndexFunc(acts, func(a model.Act) bool { return strings.Contains(a.What, words) })
	if i < 0 {
		return a, false
	}
	return acts[i], true
}

// Every entry records the user, source address and receiving member. The trail survives a change of leader
// and a killed member.
func TestAudit_SameOnEveryMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	follower := followers(t, c)[0]
	check(t, c.CreateProfile(ctx, follower, "web"))
	a, err := c.Do(ctx, follower, lab.Text("POST", "/api/v3/profiles/web/params/password", "", `"hunter2"`))
	answered(t, a, err, http.StatusOK)
	export := filepath.Join(t.TempDir(), "audit.jsonl")
	check(t, os.WriteFile(export, []byte(must[string](t)(c.CLI(ctx, follower, "audit", "export"))), 0o600))
	leader := leaderOf(t, c, follower)
	must[string](t)(c.CLI(ctx, follower, "system", "ha", "transfer", follower.Name))
	check(t, leader.Kill(ctx))
	must[string](t)(c.CLI(ctx, follower, "system", "ha", "join-token"))
	check(t, leader.Start())
	check(t, leader.AwaitReady(ctx))
	last := followers(t, c)[0]
	must[string](t)(c.CLI(ctx, follower, "system", "ha", "remove", last.Name))

	want := trail(t, c, follower)

	for _, m := range allBut(c, last) {
		if diff := cmp.Diff(want, trail(t, c, m)); diff != "" {
			t.Errorf("%s has another trail: %s", m.Name, diff)
		}
		if found := must[string](t)(c.CLI(ctx, m, "audit", "verify", export, "-o", "table")); !strings.Contains(found, "\ndata ") {
			t.Errorf("%s verifies %s", m.Name, found)
		}
	}
	for _, words := range []string{"created profile web", "set param password of profile web", "asked for leadership to go to ", "made a join token", "asked for member " + last.Name} {
		a, some := actOf(want, words)
		if !some || a.By != "admin" || a.Through != follower.Name || a.From == "" || a.At == "" {
			t.Errorf("%q: %+v", words, a)
		}
	}
	if a, some := actOf(want, "enrolled n2 "); !some || a.By != "a join token" {
		t.Errorf("a joiner's: %+v", a)
	}
	raw := must[[]byte](t)(json.Marshal(want))
	table := must[string](t)(c.CLI(ctx, follower, "audit", "--limit", "3", "-o", "table"))
	if strings.Contains(string(raw), "hunter2") || !strings.Contains(table, "asked for member "+last.Name) || strings.Count(table, "\n") != 4 {
		t.Errorf("the CLI shows %s\nof %s", table, raw)
	}
}
