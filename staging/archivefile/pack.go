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

// Create stores the file uncompressed, which makes it several times faster to verify and to extract (BenchmarkVerify).
func (z ZipPacker) Create(name string, mode fs.FileMode, _ int64) (io.Writer, error) {
	return z.create(name, mode, zip.Store)
}

func (z ZipPacker) create(name string, mode fs.FileMode, method uint16) (io.Writer, error) {
	h := zip.FileHeader{Name: name, Method: method, Modified: epoch()}
	h.SetMode(mode)
	return z.CreateHeader(&h)
}

// NewCompressingPacker is like NewPacker, but a zip holds theseusd and theseus deflated. Its other files are stored:
// Opening reads only stored files, and a deb or rpm is compressed already.
func NewCompressingPacker(w io.Writer, f Format) Packer {
	if f == TarGz {
		return NewPacker(w, f)
	}
	return deflatingPacker{ZipPacker{zip.NewWriter(w)}}
}

type deflatingPacker struct{ ZipPacker }

func (d deflatingPacker) Create(name string, mode fs.FileMode, size int64) (io.Writer, error) {
	if _, isBinary := PlatformOf(name); isBinary {
		return d.create(name, mode, zip.Deflate)
	}
	return d.ZipPacker.Create(name, mode, size)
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
