//go:build thorough

package e2e

import (
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestCatalog_ResumeDownload(t *testing.T) {
	t.Parallel()
	dir := newCatalog(t)
	size := fileSize(t, archive(t, v110))
	h := &stallingServer{files: http.FileServer(http.Dir(dir)), half: size / 2}
	server := httptest.NewServer(h)
	defer server.Close()
	to := filepath.Join(t.TempDir(), "upgrade.zip")
	part := filepath.Join(filepath.Dir(to), ".upgrade.zip.part")

	cmd := exec.CommandContext(testContext(t), cli(t), download(t, server.URL, to)...)
	check(t, cmd.Start())
	err := lab.Until(testContext(t), "half of the package on the disk", func() (bool, error) {
		info, err := os.Stat(part)
		return err == nil && info.Size() == h.half, err
	})
	check(t, cmd.Process.Kill())
	cmd.Wait()
	check(t, err)
	if _, err := os.Stat(to); !os.IsNotExist(err) {
		t.Errorf("the partial download has the final name: %v", err)
	}

	must[string](t)(lab.Output(testContext(t), "", nil, cli(t), download(t, server.URL, to)...))
	if got, want := must[string](t)(lab.FileImage(to)), must[string](t)(lab.FileImage(archive(t, v110))); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if sent := h.sent.Load(); sent != size {
		t.Errorf("%d bytes were sent for a package of %d", sent, size)
	}
}

func fileSize(t *testing.T, path string) int64 {
	t.Helper()
	return must[os.FileInfo](t)(os.Stat(path)).Size()
}

// stallingServer is a server that sends half of the first package requested, and then stalls until the client
// disconnects. It counts the package bytes sent.
type stallingServer struct {
	files http.Handler
	half  int64
	begun atomic.Bool
	sent  atomic.Int64
}

func (h *stallingServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasSuffix(r.URL.Path, ".zip") {
		h.files.ServeHTTP(w, r)
		return
	}
	left := int64(math.MaxInt64)
	if h.begun.CompareAndSwap(false, true) {
		left = h.half
	}
	h.files.ServeHTTP(&measured{w, r, left, &h.sent}, r)
}

type measured struct {
	http.ResponseWriter
	r    *http.Request
	left int64 // bytes until it stalls
	sent *atomic.Int64
}

func (c *measured) Write(b []byte) (int, error) {
	n, err := c.ResponseWriter.Write(b[:min(int64(len(b)), c.left)])
	c.left -= int64(n)
	c.sent.Add(int64(n))
	if err == nil && n < len(b) {
		http.NewResponseController(c.ResponseWriter).Flush()
		<-c.r.Context().Done()
		err = c.r.Context().Err()
	}
	return n, err
}
