package e2e

import (
	"encoding/base64"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

// A backup taken under load and restored into three members has every write acknowledged before it began. A
// backup of the idle cluster, restored into one member, has identical data.
func TestBackup_RestoreToAnySize(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	c := newCluster(t, nil)
	load := must[*lab.Load](t)(c.StartLoad(ctx, loadPace))
	check(t, c.CreateProfile(ctx, c.Members[1], "before"))
	a, err := c.Do(ctx, c.Members[1], lab.Text("POST", "/api/v3/profiles/before/params/large", "", `"`+strings.Repeat("x", 5000)+`"`))
	answered(t, a, err, 200)
	file := filepath.Join(t.TempDir(), "backup")
	must[string](t)(c.CLI(ctx, c.Members[2], "backup", "create", "--to", file))
	load.Stop()
	if said := must[string](t)(c.CLI(ctx, c.Members[0], "backup", "list")); !strings.Contains(said, "manual-") {
		t.Errorf("missing from the list of another member: %s", said)
	}
	must[string](t)(c.CLI(ctx, c.Members[0], "backup", "verify", file))
	if said, err := c.CLI(ctx, c.Members[0], "backup", "restore", "--yes", file); err == nil || !strings.Contains(said+err.Error(), "in use") {
		t.Errorf("restored into a cluster in use: %s, %v", said, err)
	}
	quiet := filepath.Join(t.TempDir(), "quiet")
	must[string](t)(c.CLI(ctx, c.Members[1], "backup", "create", "--to", quiet))
	source := profilesOf(t, c, c.Members[0])
	auth := "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+must[string](t)(c.Members[0].Password())))

	for size, from := range map[int]string{1: quiet, 3: file} {
		var first map[string]any
		if from == quiet {
			first = source
		}
		fresh := newCluster(t, func(p *lab.Plan) { p.Size = size })
		must[string](t)(fresh.CLI(ctx, fresh.Members[0], "backup", "restore", "--yes", from))
		if a, err := fresh.Do(ctx, fresh.Members[0], get("/api/v3/profiles")); err != nil || a.Status != 401 {
			t.Errorf("a login of before goes on: %d, %v", a.Status, err)
		}
		fresh.Auth = auth
		for _, m := range fresh.Members {
			got := profilesOf(t, fresh, m)
			if _, there := got["before"]; !there {
				t.Errorf("an acknowledged write is missing from %s of %d", m.Name, size)
			}
			if first == nil {
				first = got
			}
			if diff := cmp.Diff(first, got); diff != "" {
				t.Errorf("%s of %d has other profiles: %s", m.Name, size, diff)
			}
		}
	}
}

// profilesOf returns the cluster's profiles, read consistently through m.
func profilesOf(t *testing.T, c *lab.Cluster, m *lab.Member) map[string]any {
	t.Helper()
	var all []map[string]any
	check(t, c.Get(testContext(t), m, "/api/v3/profiles?consistent=true", &all))
	byName := map[string]any{}
	for _, p := range all {
		delete(p, "Endpoint")
		byName[p["Name"].(string)] = p
	}
	return byName
}
