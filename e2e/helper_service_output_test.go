package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/upgrader/report"
)

// These helpers check how the CLI, metrics, receipts and dashboard show a service upgrade. The tests in
// service_test.go use them.

// prints checks that a command's table output contains all the given texts.
func prints(t *testing.T, c *lab.Cluster, command string, texts ...string) {
	t.Helper()
	out := must[string](t)(c.CLI(testContext(t), c.Members[0], append(strings.Fields(command), "-o", "table")...))
	for _, text := range texts {
		if !strings.Contains(unwrapped(out), unwrapped(text)) {
			t.Errorf("%s lacks %q:\n%s", command, text, out)
		}
	}
}

// awaitMetrics waits until a member exports the given series, and returns its whole scrape.
func awaitMetrics(t *testing.T, c *lab.Cluster, m *lab.Member, want scraped) (got scraped) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, "the metrics of "+m.Name, func() (_ bool, err error) {
		if got, err = scrape(ctx, c, m); err == nil {
			err = got.lacks(want)
		}
		return err == nil, err
	}))
	return got
}

// checkKVMetrics checks the metrics of n1 while every host runs kv 1.1.0 in the soak.
func checkKVMetrics(t *testing.T, c *lab.Cluster) {
	t.Helper()
	m := c.Members[0]
	var s model.Service
	check(t, c.Get(testContext(t), m, "/api/v3/services/kv", &s))
	image := s.Members[0].Image
	host := fmt.Sprintf(`{member="%s",service="kv"}`, m.Name)
	got := awaitMetrics(t, c, m, scraped{
		fmt.Sprintf(`theseus_service_info{image="%s",member="%s",service="kv",version="1.1.0"}`, image, m.Name): 1,

		"theseus_service_healthy" + host: 1, "theseus_service_drift" + host: 0, "theseus_service_upgrade_reverted" + host: 0,
		`theseus_service_upgrade_info{from="1.0.0",service="kv",to="1.1.0"}`: 1, `theseus_service_upgrade_irreversible{service="kv"}`: 0,
		`theseus_upgrade_member_step{member="n1",step="done"}`: 1, `theseus_member_info{member="n1",version="1.0.0"}`: 1, `theseus_cluster_info{version="1.0.0"}`: 1,
	})
	for series := range got {
		if strings.HasPrefix(series, "theseus_upgrade_info") || strings.HasPrefix(series, "theseus_upgrade_member_reverted") {
			t.Errorf("%s is about theseusd, which is not upgraded", series)
		}
	}
	check(t, lab.Until(testContext(t), "the metrics to name one leader", func() (bool, error) {
		leaders := 0.0
		for _, m := range c.Members {
			leaders += awaitMetrics(t, c, m, nil)[fmt.Sprintf(`theseus_service_leader{member="%s",service="kv"}`, m.Name)]
		}
		return leaders == 1, nil
	}))
	checkMetricNames(t, true, []scraped{got})
}

// checkKVReceipt checks the receipt of the last upgrade: the versions that every host went through.
func checkKVReceipt(t *testing.T, c *lab.Cluster, outcome model.Outcome, versions ...string) (r model.Receipt) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, "the receipt", func() (bool, error) {
		signed, err := c.CLI(ctx, c.Members[0], "system", "upgrade", "receipt", "-o", "json")
		if err != nil {
			return false, err
		}
		r = must[model.Receipt](t)(export.VerifyReceipt(must[model.SignedReceipt](t)(export.ReadReceipt([]byte(signed))), must[[]byte](t)(os.ReadFile(c.CAFile))))
		return r.Outcome == outcome, nil
	}))
	if r.Service != "kv" || r.Approved.By != "admin" || r.From != versions[0] || len(r.Members) != len(c.Members) {
		t.Errorf("the receipt says %+v", r)
	}
	for _, m := range r.Members {
		var ran []string
		for _, tree := range m.Ran {
			ran = append(ran, tree.Version)
		}
		unreported := m.Step == model.StepFailed && slices.Equal(ran, versions[:1]) // the receipt was made before this host's member reported
		if m.Service != "kv" || !slices.Equal(ran, versions) && !unreported {
			t.Errorf("the receipt says %+v, want the versions %q", m, versions)
		}
	}
	return r
}

// checkKVVerify requires that verify accepts kv 1.1.0, and finds a changed file in a tree.
func checkKVVerify(t *testing.T, c *lab.Cluster, h *lab.KVHost) {
	t.Helper()
	verify := func() (r model.VerifyReport) {
		out, _ := c.CLI(testContext(t), c.Members[0], "system", "upgrade", "verify", "-o", "json") // ignore the error: the exit code only repeats r.OK
		check(t, json.NewDecoder(strings.NewReader(out)).Decode(&r))
		return r
	}
	if r := verify(); !r.OK || len(r.Services) != 1 || r.Services[0].Version != "1.1.0" || r.Services[0].Image == "" || len(r.Services[0].Hosts) != 3 {
		t.Errorf("verify reports %+v", r)
	}
	file := must[string](t)(filepath.EvalSymlinks(h.Root() + "/opt/kv/release"))
	before, mode := must[[]byte](t)(os.ReadFile(file)), must[os.FileInfo](t)(os.Stat(file)).Mode()
	write := func(text []byte) {
		check(t, os.Chmod(file, 0o600))
		check(t, os.WriteFile(file, text, 0o600))
		check(t, os.Chmod(file, mode))
	}
	write(append(slices.Clone(before), '\n'))
	if r := verify(); r.OK || len(r.Findings) != 1 || r.Findings[0].Name != model.FindingDrift || r.Findings[0].Member != h.Name {
		t.Errorf("with a changed file on %s verify reports %+v", h.Name, r)
	}
	write(before)
}

// historyRestored requires that a new cluster has the same history after it has restored a backup of c.
func historyRestored(t *testing.T, c *lab.Cluster) {
	t.Helper()
	ctx, file := testContext(t), filepath.Join(t.TempDir(), "backup")
	must[string](t)(c.CLI(ctx, c.Members[0], "backup", "create", "--to", file))
	fresh := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	must[string](t)(fresh.CLI(ctx, fresh.Members[0], "backup", "restore", "--yes", file))
	fresh.Auth = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+adminPassword(t, c)))
	history := func(c *lab.Cluster) (all []report.PastUpgrade) {
		check(t, c.Get(ctx, c.Members[0], "/api/v3/system/upgrade/history?consistent=true", &all))
		for i := range all {
			check(t, c.Get(ctx, c.Members[0], "/api/v3/system/upgrade/history/"+all[i].ID, &all[i]))
			for j := range all[i].Members { // these fields depend on the names of the current members
				all[i].Members[j].Name, all[i].Members[j].Steps = "", nil
			}
			for _, group := range all[i].Summary.Hosts {
				clear(group.Hosts)
			}
		}
		return all
	}
	want := history(c)
	if diff := cmp.Diff(want, history(fresh)); diff != "" || !slices.ContainsFunc(want, func(p report.PastUpgrade) bool { return len(p.ServiceBackups) > 0 }) {
		t.Errorf("the history of %d upgrades after a restore: %s", len(want), diff)
	}
}

// shows waits until the page shows all the given texts, and then checks that the page is usable.
func shows(t *testing.T, p *browser.Page, texts ...string) {
	t.Helper()
	for _, text := range texts {
		check(t, p.Await(text))
	}
	checkAccessible(t, p)
}

// hides checks that the page shows none of the given texts.
func hides(t *testing.T, p *browser.Page, texts ...string) {
	t.Helper()
	shown := must[string](t)(p.Text())
	for _, text := range texts {
		if strings.Contains(shown, text) {
			t.Errorf("the page shows %q:\n%s", text, shown)
		}
	}
}

// confirm presses a button, fills in its dialog from alternating field names and values, and confirms.
func confirm(t *testing.T, p *browser.Page, button string, fields ...string) {
	t.Helper()
	openDialog(t, p, button)
	for field := range slices.Chunk(fields, 2) {
		must[string](t)(p.Value(fmt.Sprintf(`document.querySelector("dialog [name=%s]").value = %q`, field[0], field[1])))
	}
	check(t, p.Confirm(button))
}
