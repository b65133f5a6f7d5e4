package archivefile

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"strings"
	"time"
)

// Packer writes the files of an archive one after the other.
type Packer interface {
	// Create begins a file of size bytes. What it returns is good until the next
	// file begins.
	Create(name string, mode fs.FileMode, size int64) (io.Writer, error)
	Close() error
}

// NewPacker writes an archive of a format to w.
func NewPacker(w io.Writer, f Format) Packer {
	if f == TarGz {
		out := &counter{w: w}
		gz := gzip.NewWriter(out)
		return tarPacker{tar.NewWriter(gz), gz, out}
	}
	return ZipPacker{zip.NewWriter(w)}
}

// epoch is the time of every file, so that equal input makes equal bytes. It is
// the earliest that zip knows.
func epoch() time.Time { return time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC) }

// ZipPacker writes a zip; SignFile adds to one that exists.
type ZipPacker struct{ *zip.Writer }

// Create stores the file, not deflated: every member reads the whole package to
// verify it and again to extract, which is eight to ten times faster so
// (BenchmarkVerify), and that costs more than sending twice the bytes.
func (z ZipPacker) Create(name string, mode fs.FileMode, _ int64) (io.Writer, error) {
	h := zip.FileHeader{Name: name, Method: zip.Store, Modified: epoch()}
	h.SetMode(mode)
	return z.CreateHeader(&h)
}

// tarPacker deflates: who wants the bytes stored takes a zip.
type tarPacker struct {
	*tar.Writer
	gz  *gzip.Writer
	out *counter
}

func (t tarPacker) Create(name string, mode fs.FileMode, size int64) (io.Writer, error) {
	h := tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: int64(mode), Size: size, ModTime: epoch()}
	if strings.HasPrefix(name, servicesDir) {
		return &padder{file: t.Writer, gz: t.gz, out: t.out, start: t.out.n}, t.WriteHeader(&h)
	}
	return t.Writer, t.WriteHeader(&h)
}

func (t tarPacker) Close() error { return errors.Join(t.Writer.Close(), t.gz.Close()) }
