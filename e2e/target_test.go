package e2e

import (
	"net/http"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

// One operator is asked whether to start 1.1.0 while another stages 1.0.1 in its place.
func TestDashboard_UpgradeReplacedWhileAsking(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, func(p *lab.Plan) { p.Size = 1 }), newBrowser(t)
	ctx, m := within(t), c.Members[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	p := dashboard(t, b, m, browser.Desk, "admin", adminPassword(t, c))
	check(t, p.Visit("Upgrade"))
	check(t, p.Click("Start the upgrade to 1.1.0"))
	check(t, p.Await("When every member is done"))

	a, err := c.Unstage(ctx, m)
	answered(t, a, err, http.StatusOK)
	check(t, c.Staged(ctx, m, archive(t, lab.Build{Version: "1.0.1"})))
	check(t, p.Click("Start the upgrade to 1.1.0"))
	check(t, p.Await("the cluster now has 1.0.1"))
	if s := must[lab.Status](t)(c.UpToDate(ctx, m)); s.Status != "staged" {
		t.Errorf("1.0.1 is %s", s.Status)
	}
}
