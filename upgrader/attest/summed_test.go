package attest

import (
	"bytes"
	"crypto/sha256"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/internal/buildstamp"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

// disk counts the bytes that are read from it.
type disk struct {
	io.ReaderAt
	read int64
}

func (d *disk) ReadAt(p []byte, off int64) (int, error) {
	n, err := d.ReaderAt.ReadAt(p, off)
	d.read += int64(n)
	return n, err
}

// The disk of a member may be slower than all else that a staging waits for.
func TestTheBytesOfAnArchiveAreReadOnce(t *testing.T) {
	dir := t.TempDir()
	program := make([]byte, 4*headersLimit)
	rand.NewChaCha8([32]byte{}).Read(program)
	program = append([]byte(buildstamp.Text("theseusd", "1.1.5")), program...)
	if err := os.WriteFile(filepath.Join(dir, "theseusd"), program, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, format := range []archivefile.Format{archivefile.Zip, archivefile.TarGz} {
		var archive bytes.Buffer
		if err := staging.Build(&archive, staging.Recipe{Version: "1.1.5", Bins: map[string]string{platform: dir}, Format: format}); err != nil {
			t.Fatal(err)
		}
		size := int64(archive.Len())
		from := &disk{ReaderAt: bytes.NewReader(archive.Bytes())}
		all := newSummed(from, size)
		a := New(Config{Trust: allowing(true), Limits: archivefile.DefaultLimits()})
		if err := a.signed(t.Context(), all, size, false); err != nil {
			t.Fatal(err)
		}
		sum, err := all.sum()
		if err != nil {
			t.Fatal(err)
		}
		if want := sha256.Sum256(archive.Bytes()); !bytes.Equal(sum, want[:]) {
			t.Errorf("%s: the sum is %x, not %x", format, sum, want)
		}
		if most := size + size/4; from.read > most { // its headers and its directory are read more often
			t.Errorf("%s: %d bytes were read of %d", format, from.read, size)
		}
	}
}

// However a package is laid out and read, the sum is of all bytes, each of them once.
func TestTheSumIsOfTheWholeInWhateverOrderItIsRead(t *testing.T) {
	for seed := range byte(50) {
		source := rand.NewChaCha8([32]byte{seed})
		random := rand.New(source)
		content := make([]byte, 1+random.IntN(4*headersLimit))
		source.Read(content)
		all := newSummed(bytes.NewReader(content), int64(len(content)))
		for range random.IntN(20) {
			off := random.IntN(len(content))
			if _, err := all.ReadAt(make([]byte, random.IntN(headersLimit)), int64(off)); err != nil && err != io.EOF {
				t.Fatal(err)
			}
		}
		sum, err := all.sum()
		if want := sha256.Sum256(content); err != nil || !bytes.Equal(sum, want[:]) {
			t.Fatalf("seed %d: %x, not %x: %v", seed, sum, want, err)
		}
	}
}
