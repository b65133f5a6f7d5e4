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

func TestUpload_ChecksDigestAndOffset(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	m, file := c.Members[0], archive(t, v110)
	size, digest := sizeOf(t, file), must[string](t)(lab.FileDigest(file))
	other := archive(t, lab.Build{Version: "1.0.1"})
	before := clusterState(t, c)

	wrong := must[lab.Answer](t)(c.Do(ctx, m, staging(t, other, "?sha256="+digest)))
	refused(t, wrong, http.StatusUnprocessableEntity, digest, "from the beginning")
	unknown := must[lab.Answer](t)(c.Do(ctx, m, staging(t, file, "?exclude=n7")))
	refused(t, unknown, http.StatusUnprocessableEntity, "n7")
	ahead := must[*lab.Sending](t)(c.BeginUpload(ctx, m, digest, 5, size))
	refused(t, must[lab.Answer](t)(ahead.Answer()), http.StatusRequestedRangeNotSatisfiable, "continue from byte 0")
	check(t, ahead.Cut())
	unchanged(t, c, before)

	for _, old := range []string{"01", "02", "03"} { // two are kept
		s := must[*lab.Sending](t)(c.BeginUpload(ctx, m, strings.Repeat(old, 32), 0, 10))
		check(t, s.Send(strings.NewReader("five!")))
		check(t, s.Cut())
		check(t, lab.Until(ctx, "what was sent to be kept", func() (bool, error) {
			got, err := c.Received(ctx, m, strings.Repeat(old, 32))
			return got == 5, err
		}))
	}
	if got := must[int64](t)(c.Received(ctx, m, strings.Repeat("01", 32))); got != 0 {
		t.Errorf("three are kept: %d bytes of the oldest", got)
	}

	open := cutAt(t, c, m, file, digest, size-1)
	twice := must[lab.Answer](t)(c.Do(ctx, m, staging(t, file, "?sha256="+digest)))
	refused(t, twice, http.StatusConflict, "being uploaded")
	check(t, open.Cut())
	check(t, lab.Until(ctx, "what was sent to be kept", func() (bool, error) {
		got, err := c.Received(ctx, m, digest)
		return got == size-1, err
	}))
	var a lab.Answer
	var rest int64
	check(t, lab.Until(ctx, "the member to see that the upload was cut", func() (bool, error) {
		var err error
		a, rest, err = c.SendRest(ctx, m, file, digest)
		return a.Status != http.StatusConflict, err
	}))
	answered(t, a, nil, http.StatusCreated)
	if rest != 1 {
		t.Errorf("%d bytes were sent of the missing package", rest)
	}

	again := must[*lab.Sending](t)(c.BeginUpload(ctx, m, digest, 0, size))
	answered(t, must[lab.Answer](t)(again.Answer()), nil, http.StatusOK)
	check(t, again.Cut())
	late := must[*lab.Sending](t)(c.BeginUpload(ctx, m, strings.Repeat("ab", 32), 0, size))
	refused(t, must[lab.Answer](t)(late.Answer()), http.StatusConflict, "unstage")
	check(t, late.Cut())
}
