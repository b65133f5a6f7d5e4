package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

const estateFile = `labels:
  n1: {env: production, spare: no}
schedules:
  - {name: monthly, window: 2nd Tue 2am-2:01am, on: env=production, deadline: 1 hour}
blackouts:
  - {name: freeze, until: 2099-01-03 Europe/Berlin, on: env=production, reason: "ticket #1: <b>"}
backups: {every: 1w}
receivers:
  - {name: ops, url-file: secrets/receiver-ops.url, events: [upgrade.failed]}
alerts:
  - {name: shop, url-file: secrets/alerts-shop.url, query: 'ALERTS{severity="page"}', on: env=production}
`

func TestEstateFile(t *testing.T) {
	t.Parallel()
	ctx, dir := testContext(t), t.TempDir()
	quiet := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[]}}`)
	}))
	t.Cleanup(quiet.Close)
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		check(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	run := func(c *lab.Cluster, args ...string) string {
		t.Helper()
		out := must[string](t)(c.CLI(ctx, c.Members[0], args...))
		if strings.Contains(out, "hush") {
			t.Errorf("%s shows a secret: %s", args, out)
		}
		return out
	}
	write("secrets/receiver-ops.url", quiet.URL+"/hush\r\n")
	write("secrets/alerts-shop.url", quiet.URL+"/hush\r\n")
	first, second := newCluster(t, single), newCluster(t, single)

	empty := run(first, "export")
	_, err := first.CLI(ctx, first.Members[0], "apply", "-f", write("wrong.yaml", strings.Replace(estateFile, "2099", "2019", 1)))
	wantWords(t, fmt.Sprint(err), "wrong.yaml: line 6: blackouts/freeze", "in the past")
	file := write("estate.yaml", "\ufeff"+strings.ReplaceAll(estateFile, "\n", "\r\n"))
	wantWords(t, run(first, "apply", "-f", file, "--dry-run", "-o", "table"), "add schedules/monthly", "window: 2nd Tue 02:00-02:01 UTC")
	if got := run(first, "export"); got != empty {
		t.Fatalf("a mistake or a dry run has written:\n%s", got)
	}

	run(first, "apply", "-f", file)
	exported, trail := run(first, "export"), run(first, "audit")
	wantWords(t, trail, "estate file: 6 changes", "freeze", "shop", "ops")
	for _, again := range []string{file, write("bare/estate.yaml", exported), write("estate.json", run(first, "export", "-o", "json"))} {
		wantWords(t, run(first, "apply", "--prune", "-f", again), `"changes": []`)
	}
	if got := run(first, "audit"); got != trail {
		t.Errorf("a second apply has written:\n%s", got)
	}

	run(second, "apply", "-f", write("exported.yaml", exported))
	if got := run(second, "export"); got != exported {
		t.Errorf("the new cluster exports\n%s\nwant\n%s", got, exported)
	}
	run(second, "apply", "--prune", "-f", write("bare.yaml", empty))
	if got := run(second, "export"); got != empty {
		t.Errorf("pruning has left\n%s", got)
	}
}
