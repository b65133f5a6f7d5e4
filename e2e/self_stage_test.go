package e2e

import (
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestUpgradeRoutes_NothingStaged(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	before := clusterState(t, c)
	for _, r := range []lab.Request{
		{Method: "POST", Path: lab.RunPath},
		{Method: "DELETE", Path: lab.StagePath},
		get(lab.StatusPath),
		get("/api/v3/profiles/rackn-system-upgrade-tracking"),
	} {
		a := must[lab.Answer](t)(c.Do(ctx, c.Members[0], r))
		refused(t, a, http.StatusNotFound)
	}
	unchanged(t, c, before)
}

func TestRun_UnknownOptions(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	m := c.Members[0]
	check(t, c.Staged(ctx, m, archive(t, v110)))
	before := clusterState(t, c)
	for _, row := range []struct {
		body   string
		status int
		word   string
	}{
		{`{"proberation":"1s"}`, http.StatusBadRequest, "proberation"},
		{`{"probation":"soon"}`, http.StatusBadRequest, "probation"},
		{`{`, http.StatusBadRequest, "JSON"},
		{`{"mode":"slowly"}`, http.StatusBadRequest, "mode"},
		{`{"onFailure":"explode"}`, http.StatusBadRequest, "onFailure"},
		{`{"ignore":["everything"]}`, http.StatusUnprocessableEntity, "quorum"},
		{`{"holdAfter":-1}`, http.StatusBadRequest, "holdAfter"},
	} {
		a := must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", row.body)))
		refused(t, a, row.status, row.word)
	}
	unchanged(t, c, before)
}

// unchanged waits until the state equals before. Members clean up a refused upload asynchronously.
func unchanged(t *testing.T, c *lab.Cluster, before []string) {
	t.Helper()
	diff := ""
	err := lab.Until(testContext(t), "everything to be as before", func() (bool, error) {
		diff = cmp.Diff(before, clusterState(t, c))
		return diff == "", nil
	})
	if err != nil {
		t.Errorf("something was changed: %s", diff)
	}
}
