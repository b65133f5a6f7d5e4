package raftlog

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/store/boltfile"
)

// A segment is one file of the log: "theseus1", an 8-byte salt, and frames. The first frame holds the
// segmentHeader.
type segment struct {
	path   string
	file   *os.File
	number int
	salt   salt
	begin  segmentHeader
	size   int64 // up to the end of the last frame
	live   int   // entries that are not cut or replaced
}

type segmentHeader struct {
	Home string `json:"home"`
	// Before is the valid size of the previous segment. Any bytes beyond it are from an unacknowledged write.
	// 0 means that all earlier segments are obsolete.
	Before int64 `json:"before"`
}

const (
	segmentMagic = "theseus1"
	firstAt      = len(segmentMagic) + len(salt{})
	tmpSuffix    = ".tmp"

	// segmentSize is preallocated, so that an append need not change the file's size. A new segment starts
	// once this size is reached, and disk space is freed by whole segments.
	segmentSize = 4 << 20
)

func segmentPath(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprintf("%010d.wal", number))
}

// createSegment creates a segment, replacing one left by a failed attempt.
func createSegment(dir string, number int, begin segmentHeader) (s *segment, err error) {
	path := segmentPath(dir, number)
	s = &segment{path: path, number: number, begin: begin}
	rand.Read(s.salt[:]) // never fails
	raw, err := json.Marshal(begin)
	if err != nil {
		return nil, err
	}
	raw = append([]byte(segmentMagic), append(s.salt[:], s.salt.frame(append(make([]byte, frameHeadSize), raw...))...)...)
	s.size = int64(len(raw))
	if s.file, err = os.OpenFile(path+tmpSuffix, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600); err != nil {
		return nil, err
	}
	_, err = s.file.WriteAt(raw, 0)
	if err == nil {
		err = allocate(s.file)
	}
	if err == nil {
		err = s.file.Sync()
	}
	if err == nil {
		err = durable.Rename(path+tmpSuffix, path)
	}
	if err != nil {
		return nil, errors.Join(err, s.file.Close())
	}
	return s, nil
}

// allocate preallocates a segment. If the file system does not support that, the file grows with each append.
func allocate(f *os.File) error {
	err := syscall.Fallocate(int(f.Fd()), 0, 0, segmentSize)
	if errors.Is(err, syscall.EOPNOTSUPP) || errors.Is(err, syscall.ENOSYS) {
		return nil
	}
	if err != nil {
		return &os.PathError{Op: "allocate", Path: f.Name(), Err: err}
	}
	return nil
}

// openSegment opens a segment and reads only its header.
func openSegment(dir string, number int) (*segment, error) {
	path := segmentPath(dir, number)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	s := &segment{path: path, file: file, number: number}
	head := make([]byte, sector)
	n, _ := file.ReadAt(head, 0)
	head = head[:n]
	var first []byte
	if n > firstAt && string(head[:len(segmentMagic)]) == segmentMagic {
		copy(s.salt[:], head[len(segmentMagic):])
		first = s.salt.payload(head[firstAt:])
	}
	if first == nil {
		return nil, errors.Join(boltfile.Damaged(path, "invalid segment header"), file.Close())
	}
	if err := strictjson.Decode(first, &s.begin); err != nil {
		return nil, errors.Join(boltfile.Damaged(path, err), file.Close())
	}
	s.size = int64(firstAt + frameSize(len(first)))
	return s, nil
}

// readData returns the file's content without the preallocated zeros at its end. Reading those would take
// longer than reading the entries, and would slow a restart.
func (s *segment) readData() ([]byte, error) {
	size, err := dataEnd(s.file)
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	_, err = s.file.ReadAt(data, 0)
	return data, err
}

// dataEnd returns the offset at which a file's data ends. It trusts SEEK_HOLE only on ext4 and XFS, and
// otherwise returns the file's size: ZFS has reported fresh data as a hole (openzfs/zfs#15526), which would
// truncate the log.
func dataEnd(f *os.File) (end int64, err error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	var on unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &on); err != nil || on.Type != unix.EXT4_SUPER_MAGIC && on.Type != unix.XFS_SUPER_MAGIC {
		return info.Size(), nil
	}
	for end < info.Size() {
		begin, err := f.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return end, nil
		}
		if err == nil {
			end, err = f.Seek(begin, unix.SEEK_HOLE)
		}
		if err != nil {
			return info.Size(), nil
		}
	}
	return end, nil
}

// scan calls each with the payload and offset of every frame after the header. data is the file's content.
// limit is the file's valid size, or 0 for the last segment. For that segment, torn reports whether a torn
// write follows the last frame.
func (s *segment) scan(data []byte, limit int64, each func(payload []byte, at int64) error) (torn bool, err error) {
	if limit > 0 && limit <= int64(len(data)) {
		data = data[:limit]
	}
	for {
		rest := data[min(s.size, int64(len(data))):]
		payload := s.salt.payload(rest)
		if payload == nil {
			return s.checkTail(limit, rest)
		}
		if err := each(payload, s.size+frameHeadSize); err != nil {
			return false, boltfile.Damaged(s.path, err)
		}
		s.size += int64(frameSize(len(payload)))
	}
}

// checkTail examines the bytes after the last intact frame. It reports whether they are a torn write, and
// returns an error if they are corruption.
func (s *segment) checkTail(limit int64, rest []byte) (torn bool, err error) {
	if limit == 0 && isZero(rest) || limit > 0 && s.size == limit {
		return false, nil
	}
	if limit == 0 && s.salt.isTorn(rest, int(s.size)) {
		return true, nil
	}
	return false, boltfile.Damaged(s.path, fmt.Sprintf("the entries at byte %d are corrupt", s.size))
}

// write appends a frame durably.
func (s *segment) write(frame []byte) error {
	if _, err := s.file.WriteAt(frame, s.size); err != nil {
		return err
	}
	return s.sync()
}

func (s *segment) sync() error {
	if err := syscall.Fdatasync(int(s.file.Fd())); err != nil {
		return &os.PathError{Op: "sync", Path: s.path, Err: err}
	}
	return nil
}
