package e2e

import (
	"bytes"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestStage_ThroughEachMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := clusterState(t, c)
	for i, m := range c.Members {
		other := c.Members[(i+1)%len(c.Members)]
		a, err := c.Stage(ctx, m, archive(t, v110))
		answered(t, a, err, http.StatusCreated)
		want := `"Path":"` + must[string](t)(lab.FileImage(archive(t, v110))) + `"`
		if !bytes.Contains(a.Body, []byte(want)) {
			t.Errorf("stage through %s answers %s, without %s", m.Name, a.Body, want)
		}

		again, err := c.Stage(ctx, other, archive(t, v110))
		answered(t, again, err, http.StatusOK)
		if diff := cmp.Diff(string(a.Body), string(again.Body)); diff != "" {
			t.Errorf("the same archive again is another: %s", diff)
		}
		second, err := c.Stage(ctx, other, archive(t, lab.Build{Version: "1.0.1"}))
		check(t, err)
		refused(t, second, http.StatusConflict, "staged", "unstage")
		for _, n := range c.Members {
			s := must[lab.Status](t)(c.UpToDate(ctx, n))
			if s.Status != "staged" || s.To != "1.1.0" {
				t.Errorf("%s shows %+v", n.Name, s)
			}
		}

		a, err = c.Unstage(ctx, other)
		answered(t, a, err, http.StatusOK)
		check(t, lab.Until(ctx, "every member to look as before", func() (bool, error) {
			return cmp.Equal(before, clusterState(t, c)), nil
		}))
	}
}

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
