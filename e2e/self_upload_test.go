package e2e

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// batch is the number of bytes of an upload that a killed member may lose.
const batch = 8 << 20

// paddedPackage returns an unsigned package of v110 padded by size bytes, and its digest.
func paddedPackage(t *testing.T, size int64) (file, digest string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "fat.zip")
	check(t, lab.Enlarge(unsigned(t, v110), file, size))
	return file, must[string](t)(lab.FileDigest(file))
}

func allowUnsigned(p *lab.Plan) { p.TrustedKey = "" }

// cutAt sends the first part of file through m, waits until m has received it, and leaves the connection
// open.
func cutAt(t *testing.T, c *lab.Cluster, m *lab.Member, file, digest string, part int64) *lab.Sending {
	t.Helper()
	ctx := testContext(t)
	f := must[*os.File](t)(os.Open(file))
	defer f.Close()
	info := must[os.FileInfo](t)(f.Stat())
	s := must[*lab.Sending](t)(c.BeginUpload(ctx, m, digest, 0, info.Size()))
	check(t, s.Send(io.LimitReader(f, part)))
	check(t, lab.Until(ctx, "what was sent to be synced", func() (bool, error) {
		got, err := c.Received(ctx, m, digest)
		return got >= part/batch*batch, err
	}))
	return s
}

func sizeOf(t *testing.T, file string) int64 {
	t.Helper()
	return must[os.FileInfo](t)(os.Stat(file)).Size()
}

func TestUpload_ResumeOnOtherMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, allowUnsigned)
	ctx := testContext(t)
	file, digest := paddedPackage(t, resumedUpload)
	size := sizeOf(t, file)
	first, second := followers(t, c)[0], followers(t, c)[1]

	s := cutAt(t, c, first, file, digest, size*2/5/batch*batch+1<<16)
	check(t, first.Stop(ctx))
	refused(t, must[lab.Answer](t)(s.Answer()), http.StatusServiceUnavailable, "the data received so far is kept")
	check(t, s.Cut())
	check(t, first.Start())
	check(t, first.AwaitReady(ctx))
	if got := must[int64](t)(c.Received(ctx, second, digest)); got != s.Sent {
		t.Errorf("%d bytes were sent, and after the stop the cluster has %d", s.Sent, got)
	}

	a, rest, err := c.SendRest(ctx, second, file, digest)
	answered(t, a, err, http.StatusCreated)
	if twice := s.Sent + rest - size; twice != 0 {
		t.Errorf("%d bytes of %d were sent twice", twice, size)
	}
	for _, m := range c.Members {
		if got := must[lab.Status](t)(c.UpToDate(ctx, m)); got.Status != "staged" {
			t.Errorf("%s shows %+v", m.Name, got)
		}
		check(t, lab.Until(ctx, m.Name+" to drop what was cut", func() (bool, error) {
			left, err := filepath.Glob(filepath.Join(m.Data(), "state", "partial-*"))
			return len(left) == 0, err
		}))
	}
}

// staging returns a request that uploads the whole file.
func staging(t *testing.T, file, query string) lab.Request {
	t.Helper()
	f := must[*os.File](t)(os.Open(file))
	t.Cleanup(func() { f.Close() })
	return lab.Request{Method: "POST", Path: lab.StagePath + query, Body: f, Size: -1}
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
