//go:build thorough

package e2e

import (
	"bytes"
	"net/http"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestRun_MemberDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	up, down := c.Members[0], c.Members[2]
	check(t, c.Staged(ctx, up, archive(t, v110)))
	check(t, down.Kill(ctx))
	check(t, lab.Until(ctx, "a leader", func() (bool, error) { _, err := c.Leader(ctx, up); return err == nil, err }))
	before := clusterState(t, c)

	a := must[lab.Answer](t)(c.Do(ctx, up, lab.Request{Method: "POST", Path: lab.RunPath}))

	refused(t, a, http.StatusConflict, down.Name, "start it", "remove")
	unchanged(t, c, before)
	check(t, down.Start())
	check(t, down.AwaitReady(ctx))
	check(t, c.Run(ctx, up, quick))
	if end := followed(t, c); end.Status != "finished" {
		t.Errorf("the upgrade ended %+v", end)
	}
}

func TestStage_MemberDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	up, down := c.Members[0], c.Members[2]
	check(t, down.Kill(ctx))
	check(t, lab.Until(ctx, "a leader", func() (bool, error) { _, err := c.Leader(ctx, up); return err == nil, err }))
	before := clusterState(t, c)

	a := must[lab.Answer](t)(c.Stage(ctx, up, archive(t, v110)))

	refused(t, a, http.StatusUnprocessableEntity, down.Name, "start it", "remove")
	unchanged(t, c, before)
}

func TestRun_RefusedIfBinaryDirBecameUnwritable(t *testing.T) {
	t.Parallel()
	if syscall.Geteuid() != 0 {
		t.Fatal("run as root: the members run as another user, whose directory is taken away")
	}
	c := newCluster(t, func(p *lab.Plan) { p.User = nobody() })
	ctx := testContext(t)
	m := c.Members[1]
	check(t, c.Staged(ctx, c.Members[0], archive(t, v110)))
	before := clusterState(t, c)
	check(t, syscall.Chown(m.Bin(), 0, 0))

	a := must[lab.Answer](t)(c.Do(ctx, c.Members[0], lab.Request{Method: "POST", Path: lab.RunPath}))

	refused(t, a, http.StatusConflict, m.Name, m.Bin())
	unchanged(t, c, before)
}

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
