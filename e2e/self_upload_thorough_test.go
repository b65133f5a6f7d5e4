//go:build thorough

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestUpload_KillAndLeaderChanges(t *testing.T) {
	t.Parallel()
	c := newCluster(t, allowUnsigned)
	ctx := testContext(t)
	file, digest := paddedPackage(t, 64<<20)
	size := sizeOf(t, file)
	leader := leaderOf(t, c, c.Members[0])
	first, second := followers(t, c)[0], followers(t, c)[1]

	s := cutAt(t, c, first, file, digest, size*2/5)
	check(t, first.Kill(ctx))
	check(t, first.Start())
	check(t, first.AwaitReady(ctx))
	got := must[int64](t)(c.Received(ctx, second, digest))
	if twice := s.Sent - got; twice < 0 || twice > batch {
		t.Errorf("of %d bytes that were sent %d are gone after the kill, more than %d", s.Sent, twice, batch)
	}

	var g errgroup.Group
	g.Go(func() error {
		_, err := c.CLI(ctx, second, "system", "upgrade", "stage", file)
		return err
	})
	check(t, lab.Until(ctx, "the archive to be on its way", func() (bool, error) {
		return strings.Contains(second.LogTail(50), "verified an upload"), nil
	}))
	check(t, c.Transfer(ctx, first))
	check(t, c.Transfer(ctx, leader))
	check(t, g.Wait())
	if s := must[lab.Status](t)(c.UpToDate(ctx, first)); s.Status != "staged" {
		t.Errorf("%+v", s)
	}

	a, err := c.Unstage(ctx, second)
	answered(t, a, err, http.StatusOK)
	check(t, first.Kill(ctx))
	a, err = c.Do(ctx, second, staging(t, unsigned(t, v110), "?exclude="+first.Name))
	answered(t, a, err, http.StatusCreated)
}
