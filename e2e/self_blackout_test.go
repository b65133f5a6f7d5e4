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
	"github.com/theseusd/theseus/model"
)

func TestBlackout_RefusesUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, single)
	ctx, m := testContext(t), c.Members[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	must[string](t)(c.CLI(ctx, m, "blackout", "set", "launch", "--until", "3d"))
	refusedByBlackout(t, c)
	check(t, c.Run(ctx, m, `{"ignore": ["blackout"], "probation": "0s", "hold": true}`))
	until(t, c, m, "the upgrade to finish", func(s lab.Status) bool { return s.Status == "finished" })

	asked(t, c, m, rollbackPath)
	until(t, c, m, "the rollback to end", func(s lab.Status) bool { return s.Back == model.BackDone })
	refusedByBlackout(t, c)
	check(t, c.Run(ctx, m, `{"ignore": ["blackout"], "probation": "0s"}`))
	until(t, c, m, "the upgrade to finish again", func(s lab.Status) bool { return s.Status == "finished" })
	check(t, lab.Until(ctx, "the override in the receipt", func() (bool, error) {
		out, err := c.CLI(ctx, m, "system", "upgrade", "receipt", "-o", "table")
		return strings.Contains(out, "--ignore blackout"), err
	}))
}

// refusedByBlackout checks that the views name the blackout launch, and that a start is refused.
func refusedByBlackout(t *testing.T, c *lab.Cluster) {
	t.Helper()
	ctx, m := testContext(t), c.Members[0]
	for _, view := range []string{"status", "why"} {
		out, err := c.CLI(ctx, m, "system", "upgrade", view, "-o", "table")
		wantWords(t, unwrapped(fmt.Sprint(out, err)), "blackout launch", "start --ignore blackout")
	}
	_, err := c.CLI(ctx, m, "system", "upgrade", "start")
	wantWords(t, unwrapped(fmt.Sprint(err)), "blackout launch", "--ignore blackout")
	if t.Failed() {
		t.FailNow()
	}
}

// withHolds sets a blackout and a source of alerts, and returns a scrape that has their metrics.
func withHolds(t *testing.T, c *lab.Cluster, m *lab.Member) (got scraped) {
	t.Helper()
	prometheus := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"status": "success", "data": {"resultType": "vector", "result": [{"metric": {}, "value": [1, "1"]}]}}`)
	}))
	t.Cleanup(prometheus.Close)
	ctx, file := testContext(t), filepath.Join(t.TempDir(), "url")
	check(t, os.WriteFile(file, []byte(prometheus.URL), 0o600))
	must[string](t)(c.CLI(ctx, m, "blackout", "set", "launch", "--until", "3d"))
	must[string](t)(c.CLI(ctx, m, "alerts", "set", "shop", "--url-file", file, "--query", "ALERTS"))
	want := scraped{`theseus_blackout_active{blackout="launch"}`: 1, `theseus_alerts_up{source="shop"}`: 1,
		`theseus_alerts_firing{source="shop"}`: 1}
	check(t, lab.Until(ctx, "the metrics of the holds", func() (_ bool, err error) {
		if got, err = scrape(ctx, c, m); err == nil {
			err = got.lacks(want)
		}
		return err == nil, err
	}))
	return got
}
