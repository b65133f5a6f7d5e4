package patch

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
)

// wantWarning plans a file with --prune. With "" it wants no warning.
func (c *cluster) wantWarning(file, want string) {
	c.t.Helper()
	plan, err := c.planFile(file, true)
	c.ok(err)
	if got := strings.Join(plan.Result().Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		c.t.Errorf("%s: got %q, want %q", file, got, want)
	}
}

func TestSetup_WarnsOfOpenRun(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), approving, "eve"))
		c.poll(1, 3)
		c.move(model.PhaseRolling)
		const tuesday = "schedules: [{window: Tue 2am-5am, "
		const same = tuesday + "first: n1, bake: 144h, require-approval: true"
		c.wantWarning(same+"}]", "")
		c.wantWarning(same+", name: renamed}]", "goes on in the old window, Tue 02:00-05:00 UTC")
		c.wantWarning(same+", name: renamed}]", "its approvals")
		c.wantWarning(tuesday+"}]", "the run ends")
		c.wantWarning(tuesday+"first: n1, bake: 144h}]", "no longer needs an approval")
		c.wantWarning(tuesday+"first: n2}]", "n2 will get updates that no first host has tried")
		c.wantWarning(same+"}, {name: b, window: Wed 2am-5am}]", "schedules/b: it will leave out n2")
		c.wantWarning(tuesday+"first: n1}, {name: b, window: Wed 2am-5am}]", "schedules/b: it bypasses")
	})
}

func TestSetup_WarnsOfOpenWindow(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		from := func(d time.Duration) string {
			opens := time.Now().UTC().Add(d)
			return "schedules: [{window: " + opens.Format("15:04-") + opens.Add(4*time.Hour).Format("15:04") + "}]\n"
		}
		c.wantWarning(from(-time.Hour), "at once")
		c.wantWarning(from(4*time.Hour), "")
		c.wantWarning(from(-time.Hour)+"blackouts: [{name: a, until: 2099-01-01}]", "")
	})
}

func TestSetup_WarnsOfFreedHosts(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.Prometheus = func(context.Context, model.AlertServer, string) ([]string, error) { return []string{"slow"}, nil }
		c.must(fsm.OpAlertsPut, fsm.AlertsPut{Source: lease.AlertSource{AlertSource: model.AlertSource{Name: "shop", Query: "up", On: "env=a"}},
			Server: model.AlertServer{URL: "https://shop.invalid"}})
		const file = `labels: {n1: {env: a}, n2: {env: a}}
blackouts: [{name: freeze, until: 2099-01-01, on: env=a}]
alerts: [{name: shop, query: up, on: env=a}]`
		c.applyFile(file, false, "change labels/n1, change labels/n2, add blackouts/freeze")
		with := func(old, text string) string { return strings.Replace(file, old, text, 1) }
		c.wantWarning(file, "")
		c.wantWarning(with("freeze", "renamed"), "")
		c.wantWarning(with("env: a", "env: b"), "blackouts/freeze: it will no longer hold n1")
		c.wantWarning(with("env: a", "env: b"), "alerts/shop: it will no longer hold n1")
		c.wantWarning(with("until", "from: 2098-01-01, until"), "it will no longer hold n1")
		c.wantWarning("labels: {}", "blackouts/freeze: it will no longer hold n1")
		c.wantWarning(with("up", "down"), "returns slow now")
	})
}
