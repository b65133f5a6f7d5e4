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

// Packer writes an archive's files in sequence.
type Packer interface {
	// Create starts a file of size bytes. The writer is valid until the next call.
	Create(name string, mode fs.FileMode, size int64) (io.Writer, error)
	Close() error
}

// NewPacker returns a Packer that writes format f to w.
func NewPacker(w io.Writer, f Format) Packer {
	if f == TarGz {
		out := &counter{w: w}
		gz := gzip.NewWriter(out)
		return tarPacker{tar.NewWriter(gz), gz, out}
	}
	return ZipPacker{zip.NewWriter(w)}
}

// epoch is every file's timestamp, for reproducible output. It is the earliest that zip supports.
func epoch() time.Time { return time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC) }

// ZipPacker writes a zip. Signing uses its Copy method for existing files.
type ZipPacker struct{ *zip.Writer }

// Create stores the file uncompressed. Every member reads the package twice, to verify and to
// extract it. That is eight to ten times faster without compression (BenchmarkVerify), which
// outweighs sending twice the bytes.
func (z ZipPacker) Create(name string, mode fs.FileMode, _ int64) (io.Writer, error) {
	h := zip.FileHeader{Name: name, Method: zip.Store, Modified: epoch()}
	h.SetMode(mode)
	return z.CreateHeader(&h)
}

// tarPacker writes a compressed tar. For an uncompressed package, use zip.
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
