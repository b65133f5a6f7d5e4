//go:build thorough

package e2e

import (
	"encoding/json"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/upgrader/report/view"
)

func TestService_HistoryReachesTheReceipts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.TrustedKey, p.Prepare = 1, "", lab.WithServices })
	ctx := testContext(t)
	upgrade := upgradeCommands{t, ctx, c}
	shop, busy := lab.ShellService{Name: "shop", Fields: healthByFiles.Fields}, lab.ShellService{Name: "busy", Fields: healthByFiles.Fields}
	check(t, shop.Adopt(ctx, c))
	check(t, busy.Adopt(ctx, c))
	upgrade.succeeds("", must[string](t)(shop.Build(ctx, c, "1.0.1")), "--probation", "0s", "--soak", "0s")
	const restarts = 22 // more than the history holds
	for range restarts {
		must[string](t)(c.CLI(ctx, c.Members[0], "service", "restart", "busy", "--probation", "0s"))
	}
	history := func(args ...string) (rows []view.Past) {
		out := must[string](t)(upgrade.run(append([]string{"history", "-o", "json"}, args...)))
		check(t, json.Unmarshal([]byte(out), &rows))
		return rows
	}
	check(t, lab.Until(ctx, "a row for every run", func() (bool, error) { return len(history("--since", "1h")) == restarts+1, nil }))
	for _, row := range history() {
		if row.Service == "shop" {
			t.Fatal("the release is still among the last runs, so the receipts are not tested")
		}
	}
	rows := history("shop")
	if len(rows) != 1 || rows[0].To != "1.0.1" || rows[0].StartedBy != "admin" || len(rows[0].CanReturnTo) != 1 {
		t.Fatalf("%+v", rows)
	}
	upgrade.succeeds("1.0.1", "receipt", rows[0].ID, "-o", "table")
	if later := history("shop", "--since", "2099-01-01"); len(later) != 0 {
		t.Errorf("%+v", later)
	}
	upgrade.fails("holds no", "history", "nosuch")
}
