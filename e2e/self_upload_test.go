package e2e

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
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
