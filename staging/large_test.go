//go:build !race || sweep

package staging

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"runtime"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

func TestTarGz_EndOfArchive(t *testing.T) {
	key, trust := newKey(t)
	body := good(&key).tar(t)
	files := body[:len(body)-2*archivefile.TarBlock]
	whole := zipped(t, body)
	half := len(body) / 2
	rows := []struct {
		what    string
		archive []byte
		kind    model.Kind // empty if the archive is accepted
		names   string
	}{
		{"the usual zero padding", zipped(t, append(bytes.Clone(body), make([]byte, 10240)...)), "", ""},
		{"in many gzip members", append(zipped(t, body[:half]), zipped(t, body[half:])...), "", ""},
		{"no end marker", zipped(t, files), model.Malformed, "truncated"},
		{"half an end marker", zipped(t, body[:len(body)-archivefile.TarBlock]), model.Malformed, "truncated"},
		{"less than half an end marker", zipped(t, body[:len(body)-archivefile.TarBlock-1]), model.Malformed, "truncated"},
		{"data after the gzip file", append(bytes.Clone(whole), "something more"...), model.Malformed, "after the end"},
		{"zeros after the gzip file", append(bytes.Clone(whole), make([]byte, 512)...), model.Malformed, "after the end"},
		{"a gzip member cut short", append(bytes.Clone(whole), whole[:20]...), model.Malformed, "truncated"},
		{"a second tar file in the first gzip member", zipped(t, append(bytes.Clone(body), body...)), model.Malformed, "after the end"},
		{"a second tar.gz", append(bytes.Clone(whole), whole...), model.Malformed, "after the end"},
		{"a comment in its header", commented(t, body), model.Malformed, "comment"},
		{"garbage and zeros instead of an end marker", zipped(t, append(append(files, noise(200<<10)...), make([]byte, 64<<20)...)), model.Malformed, "damaged"},
		{"a bomb of zeros after its end", zipped(t, append(bytes.Clone(body), make([]byte, 64<<20)...)), model.TooLarge, "ratio above 100"},
	}
	for _, r := range rows {
		t.Run(r.what, func(t *testing.T) {
			facts, err := verify(t, r.archive, archivefile.DefaultLimits(), trust)
			if r.kind != "" {
				checkProblem(t, err, r.kind, r.names)
			} else if err != nil || facts.Version != "1.1.0" {
				t.Errorf("got %+v, %v", facts, err)
			}
		})
	}
}

func commented(t *testing.T, body []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Comment = "trust me"
	if _, err := w.Write(body); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// large returns a signed package with a binary of n incompressible bytes.
func large(t testing.TB, n int, f archivefile.Format) ([]byte, Trust) {
	t.Helper()
	key, trust := newKey(t)
	d := good(&key)
	d.replace("bin/linux/amd64/theseusd", noise(n)+daemonFor("amd64"))
	return d.in(t, f), trust
}

func TestVerify_SinglePassLowMemory(t *testing.T) {
	for _, f := range formats {
		t.Run(string(f), func(t *testing.T) { readOnce(t, f) })
	}
}

func readOnce(t *testing.T, f archivefile.Format) {
	archive, trust := large(t, 12<<20, f)
	m := &meter{r: bytes.NewReader(archive)}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	p, err := Open(m, int64(len(archive)), archivefile.DefaultLimits())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Verify(t.Context(), trust); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if over := m.read - int64(len(archive)); over > 256<<10 {
		t.Errorf("read %d bytes more than the %d of the archive", over, len(archive))
	}
	if spent := after.TotalAlloc - before.TotalAlloc; spent > 2<<20 {
		t.Errorf("allocated %d bytes", spent)
	}
}

// stopper cancels a context after 1 MiB has been read.
type stopper struct {
	meter
	stop context.CancelFunc
}

func (s *stopper) ReadAt(p []byte, off int64) (int, error) {
	if s.read > 1<<20 {
		s.stop()
	}
	return s.meter.ReadAt(p, off)
}

func TestVerify_Cancellation(t *testing.T) {
	for _, f := range formats {
		t.Run(string(f), func(t *testing.T) { stopVerify(t, f) })
	}
}

func stopVerify(t *testing.T, f archivefile.Format) {
	archive, trust := large(t, 8<<20, f)
	ctx, cancel := context.WithCancel(t.Context())
	s := &stopper{meter{r: bytes.NewReader(archive)}, cancel}
	p, err := OpenContext(ctx, s, int64(len(archive)), archivefile.DefaultLimits())
	if err == nil {
		_, err = p.Verify(ctx, trust)
	}
	if !errors.Is(err, context.Canceled) || model.KindOf(err) != "" {
		t.Errorf("got %v", err)
	}
	if s.read > 2<<20 {
		t.Errorf("read %d bytes despite the cancellation", s.read)
	}
}
