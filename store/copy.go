package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
)

// Copy writes a consistent, durable copy of the records to path, without packages or log, for a trial run;
// see package replay. If brief is set, the copy is short-lived, and Copy may skip syncing it.
func (s *Store) Copy(path string, brief bool) error {
	err := s.view(func(tx *bolt.Tx) error {
		if brief {
			return copyBriefly(tx, path)
		}
		return durable.Write(path, 0o600, func(w io.Writer) error { return copyRecords(tx, w, true) })
	})
	if err != nil {
		return fmt.Errorf("copy the records to %s: %w", path, err)
	}
	return nil
}

// unsyncedLimit is the largest copy that is left unsynced. Flushing a much larger one at once would
// delay the log's writes.
const unsyncedLimit = 256 << 20

func copyBriefly(tx *bolt.Tx, path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(copyRecords(tx, f, tx.Size() > unsyncedLimit), f.Close())
}

func copyRecords(tx *bolt.Tx, to io.Writer, sync bool) error {
	_, err := tx.WriteTo(&pacedWriter{to: to, sync: sync, began: time.Now()})
	return err
}

// pacedWriter writes a copy in pieces. If sync is set, it syncs each piece and then sleeps for as long as
// that took, to leave disk bandwidth for the running member.
type pacedWriter struct {
	to    io.Writer
	sync  bool
	piece int64     // bytes since the last pause
	began time.Time // end of the last pause
}

const pieceSize = 4 << 20

func (p *pacedWriter) Write(b []byte) (int, error) {
	n, err := p.to.Write(b)
	return n, errors.Join(err, p.pause(int64(n)))
}

func (p *pacedWriter) pause(written int64) (err error) {
	if p.piece += written; !p.sync || p.piece < pieceSize {
		return nil
	}
	if f, ok := p.to.(*os.File); ok {
		err = f.Sync()
	}
	time.Sleep(time.Since(p.began))
	p.piece, p.began = 0, time.Now()
	return err
}

// ReadFrom copies between files in the kernel, which shares blocks if the file system supports
// that.
func (p *pacedWriter) ReadFrom(r io.Reader) (n int64, err error) {
	to, ok := p.to.(*os.File)
	from, at, left := underlyingFile(r)
	for ok && from != nil && left > 0 {
		done, err := unix.CopyFileRange(int(from.Fd()), &at, int(to.Fd()), nil, int(min(left, pieceSize)), 0)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || done == 0 {
			break // fall back to a plain copy, which either works or reports the error
		}
		n, left = n+int64(done), left-int64(done)
		if err := p.pause(int64(done)); err != nil {
			return n, err
		}
	}
	if n > 0 {
		r = io.NewSectionReader(from, at, left)
	}
	rest, err := io.Copy(struct{ io.Writer }{p}, r)
	return n + rest, err
}

// underlyingFile returns the file section that r reads, if r has the form that bbolt passes.
func underlyingFile(r io.Reader) (f *os.File, at, size int64) {
	limited, ok := r.(*io.LimitedReader)
	if !ok {
		return nil, 0, 0
	}
	section, ok := limited.R.(*io.SectionReader)
	if !ok {
		return nil, 0, 0
	}
	outer, at, size := section.Outer()
	f, _ = outer.(*os.File)
	return f, at, min(size, limited.N)
}

// RecordsSize returns the size of the records file in bytes.
func (s *Store) RecordsSize() (size int64, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		size = tx.Size()
		return nil
	})
	return size, err
}
