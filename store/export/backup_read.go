package export

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
)

// ReadBackup reads a whole backup, validates each line and passes each record to f, which may be nil. If it returns
// an error, discard the result and the records that f received: the file may be damaged.
func ReadBackup(r io.Reader, f func(model.BackupHeader, Record) error) (model.BackupContents, error) {
	b := &reader{from: bufio.NewReaderSize(r, 64<<10), sum: sha256.New(), digest: sha256.New()}
	err := b.header()
	for more := true; err == nil && more; {
		more, err = b.next(f)
	}
	if err != nil {
		return b.found, fmt.Errorf("read the backup, line %d: %w", b.lines, err)
	}
	return b.found, nil
}

type reader struct {
	from   *bufio.Reader
	sum    hash.Hash // of the lines before this one
	digest hash.Hash
	lines  int
	last   []byte // sort key of the previous record
	found  model.BackupContents
}

// line returns the next line without its newline. A last line without a newline is an error.
func (b *reader) line() (line []byte, err error) {
	b.lines++
	for {
		part, err := b.from.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull) && len(line) <= lineLimit:
			continue
		case errors.Is(err, bufio.ErrBufferFull):
			return nil, fmt.Errorf("it is longer than %d bytes", lineLimit)
		case errors.Is(err, io.EOF):
			return line, errors.New("the file is truncated")
		}
		return line, err
	}
}

// converted returns an error if a file begins like a backup that was compressed or re-encoded.
func converted(start []byte) error {
	switch {
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		return errors.New("the file is compressed with gzip: unpack it with gunzip first")
	case bytes.HasPrefix(start, []byte("\xef\xbb\xbf")), bytes.HasPrefix(start, []byte("\xff\xfe")), bytes.HasPrefix(start, []byte("\xfe\xff")):
		return errors.New("the file has a byte-order mark, so an editor or shell has re-encoded it: copy the backup again in binary mode, or convert it back with dos2unix")
	}
	return nil
}

func (b *reader) header() error {
	line, err := b.line()
	if err = cmp.Or(converted(line), err); err != nil {
		return err
	}
	var peek struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(line, &peek); err != nil || peek.Format == 0 {
		return errors.New("it is not a backup: it does not begin with a backup header")
	}
	if bytes.HasSuffix(line, []byte("\r\n")) {
		return errors.New("its line ends were changed to CRLF, which breaks its checksum: copy the backup again in binary mode, or convert it back with dos2unix")
	}
	if peek.Format != BackupFormat {
		return fmt.Errorf("format %d is not known to this version, which reads format %d: use a later version", peek.Format, BackupFormat)
	}
	if err := strictjson.Known(line, &b.found.Header); err != nil {
		return fmt.Errorf("header: %w", err)
	}
	b.sum.Write(line)
	return nil
}

// next reads a record, or the trailer and EOF.
func (b *reader) next(f func(model.BackupHeader, Record) error) (more bool, err error) {
	line, err := b.line()
	if err != nil {
		return false, err
	}
	if !bytes.HasPrefix(line, []byte(`{"bucket":`)) {
		return false, b.end(line)
	}
	var r Record
	if err := strictjson.Known(line, &r); err != nil {
		return false, err
	}
	if err := b.take(&r); err != nil {
		return false, fmt.Errorf("record %s/%s: %w", r.Bucket, r.Key, err)
	}
	b.sum.Write(line)
	if f == nil {
		return true, nil
	}
	return true, f(b.found.Header, r)
}

func (b *reader) take(r *Record) error {
	if err := unwrap(r); err != nil {
		return err
	}
	place := r.Place()
	if bytes.Compare(b.last, place) >= 0 {
		return errors.New("the record is out of order")
	}
	if err := readStrictly(r); err != nil {
		return err
	}
	b.last = place
	b.found.Records++
	switch r.Bucket {
	case Profiles:
		b.found.Profiles++
	case Users:
		b.found.Users++
	}
	r.Digest(b.digest)
	return nil
}

// readStrictly decodes a record as strictly as the store does, and converts it back to its stored form.
func readStrictly(r *Record) (err error) {
	if len(r.Key) == 0 || len(r.Key) > KeyLimit {
		return errors.New("its key is empty or too long")
	}
	switch r.Bucket {
	case History:
		r.Value, err = unfoldNewer(r.Value)
		return err
	case Migrations:
		return CheckMigrations(*r)
	case Withheld:
		return named(*r, (*model.Withheld).String)
	case Settings:
		_, err = ReadSetting(*r)
		return err
	case Evidence:
		return checkEvidence(*r)
	case Profiles:
		return named(*r, func(p *model.Profile) string { return p.Name })
	case Users:
		return named(*r, func(u *model.User) string { return u.Name })
	}
	return errors.New("records of this kind do not belong in a backup")
}

// named decodes a record whose key must equal its name.
func named[R any](r Record, name func(*R) string) error {
	var v R
	if err := strictjson.Known(r.Value, &v); err != nil {
		return err
	}
	if name(&v) != string(r.Key) {
		return fmt.Errorf("its key does not match the name in its value, %q", name(&v))
	}
	return nil
}

func (b *reader) end(line []byte) error {
	var t trailer
	if err := strictjson.Known(line, &t); err != nil {
		return err
	}
	b.found.SHA256, b.found.Digest = hex.EncodeToString(b.sum.Sum(nil)), hex.EncodeToString(b.digest.Sum(nil))
	switch {
	case t.SHA256 != b.found.SHA256:
		return fmt.Errorf("the file is damaged: its lines have SHA-256 %s, but its last line says %s", b.found.SHA256, t.SHA256)
	case t.Records != b.found.Records:
		return fmt.Errorf("the file is damaged: it has %d records, but its last line says %d", b.found.Records, t.Records)
	}
	if _, err := b.from.ReadByte(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected data after the last line")
	}
	return nil
}

// PeekBackup reads the first and the last line of a backup, and nothing between.
func PeekBackup(r io.ReaderAt, size int64) (h model.BackupHeader, sum string, err error) {
	b := &reader{from: bufio.NewReader(io.NewSectionReader(r, 0, size)), sum: sha256.New()}
	if err := b.header(); err != nil {
		return h, "", fmt.Errorf("read the header of the backup: %w", err)
	}
	tail := make([]byte, min(size, tailSize))
	if _, err := r.ReadAt(tail, size-int64(len(tail))); err != nil && !errors.Is(err, io.EOF) {
		return h, "", fmt.Errorf("read the end of the backup: %w", err)
	}
	tail = bytes.TrimSuffix(tail, []byte("\n"))
	var t trailer
	if err := strictjson.Known(tail[bytes.LastIndexByte(tail, '\n')+1:], &t); err != nil {
		return h, "", fmt.Errorf("read the end of the backup: %w", err)
	}
	return b.found.Header, t.SHA256, nil
}

// tailSize is an upper bound on the trailer's size.
const tailSize = 256

func checkEvidence(r Record) error {
	var value evidence.Record
	if err := strictjson.Known(r.Value, &value); err != nil {
		return err
	}
	return value.Check(r.Key)
}
