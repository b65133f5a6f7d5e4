package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const checkPath = "/api/v3/system/upgrade/check"

func checkReport(ctx context.Context, t *testing.T, c *lab.Cluster, method string) (r model.CheckReport) {
	t.Helper()
	a, err := c.Do(ctx, c.Members[0], lab.Request{Method: method, Path: checkPath})
	answered(t, a, err, http.StatusOK)
	check(t, json.Unmarshal(a.Body, &r))
	return r
}

// written writes n params, to add entries to the log.
func written(ctx context.Context, t *testing.T, c *lab.Cluster, n int) {
	t.Helper()
	const profile = "/api/v3/profiles"
	a, err := c.Do(ctx, c.Members[1], lab.Text("POST", profile, "", `{"Name":"written"}`))
	answered(t, a, err, http.StatusCreated)
	for i := range n {
		a, err := c.Do(ctx, c.Members[1], lab.Text("POST", fmt.Sprintf("%s/written/params/p%d", profile, i), "", fmt.Sprint(i)))
		answered(t, a, err, http.StatusOK)
	}
}

func TestTrial_DivergentRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	check(t, c.Staged(ctx, c.Members[0], archive(t, lab.Build{Version: "1.1.0", Fault: "badreplay"})))
	r := checkReport(ctx, t, c, "POST")
	for _, one := range r.Members { // there are no writes to replay yet, so the sample commands reveal the difference
		if found := one.Refusals(); len(found) != 1 || !strings.Contains(found[0].What, "produces different records from 1.0.0 for command param.set at index") {
			t.Errorf("before any write: %+v", one)
		}
	}
	written(ctx, t, c, 1)
	check(t, c.Run(ctx, c.Members[0], quick))
	end := followed(t, c)
	if end.Status != "failed" || strings.Count(end.Final, "1.1.0 produces different records from 1.0.0 for the commands at index") != 3 {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v100, samePID)
}
