package staging

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// file reads one file of the package and verifies its digest. archive/zip checks the length against
// the zip's directory, and stops at the first excess byte (checksumReader.Read).
type file struct {
	name     string
	unpacked io.ReadCloser
	want     *archivefile.Digest // nil to skip the check
	hash     hash.Hash
}

// open opens e. If want is not nil, the content must have that digest.
func open(e archivefile.Entry, want *archivefile.Digest) (*file, error) {
	r, err := e.Open()
	if err != nil {
		return nil, damaged(e.Name, err)
	}
	return &file{name: e.Name, unpacked: r, want: want, hash: sha256.New()}, nil
}

func (f *file) Read(p []byte) (int, error) {
	n, err := f.unpacked.Read(p)
	f.hash.Write(p[:n])
	switch {
	case err == nil:
		return n, nil
	case !errors.Is(err, io.EOF):
		return n, damaged(f.name, err)
	case f.want != nil && archivefile.Digest(f.hash.Sum(nil)) != *f.want:
		return n, changed(f.name)
	}
	return n, io.EOF
}

func (f *file) Close() error { return f.unpacked.Close() }

func damaged(name string, err error) error {
	if medium, ok := errors.AsType[*archivefile.Fault](err); ok {
		return fmt.Errorf("read the package: %s: %w", name, medium.Err)
	}
	return archivefile.Refused("%s cannot be unpacked (%v): the archive is damaged; send it again, and compare its checksum with the published one", name, err)
}

// contextReader is a reader that fails once its context is done.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (p *contextReader) Read(b []byte) (int, error) {
	if err := p.ctx.Err(); err != nil {
		return 0, fmt.Errorf("read the package: %w", err)
	}
	return p.r.Read(b)
}

func changed(name string) *model.Problem {
	return archivefile.Refused("%s does not have the checksum that %s states: it was changed or damaged; get the package again from its builder", name, archivefile.SumsName)
}
