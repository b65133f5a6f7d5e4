package archivefile

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"io"
)

// maxReadAhead is how far input may be ahead of output: compress/flate decodes a window of 32 KiB at a time.
const maxReadAhead = 40 << 10

// stream decompresses a gzip file from its start. It fails when its context is done or the
// compression ratio gets too high.
type stream struct {
	ctx   context.Context
	in    *io.SectionReader
	ahead *bufio.Reader // wraps in; as an io.ByteReader, it keeps gzip from reading ahead
	gz    *gzip.Reader
	ratio int64

	out     int64  // bytes of output so far
	name    string // the current file
	fromOut int64  // output offset of its start
	fromIn  int64  // input offset of its start
}

// Inflate starts to decompress s. Multiple gzip members, as pigz writes them, are read as one
// stream (RFC 1952, 2.2).
func Inflate(ctx context.Context, s *Source, l Limits) (*stream, error) {
	in := io.NewSectionReader(s, 0, s.Size)
	ahead := bufio.NewReaderSize(in, 64<<10)
	gz, err := gzip.NewReader(ahead)
	if err != nil {
		return nil, err
	}
	return &stream{ctx: ctx, in: in, ahead: ahead, gz: gz, ratio: max(l.Ratio, 1)}, nil
}

// begin marks the start of the named file.
func (s *stream) begin(name string) { s.name, s.fromOut, s.fromIn = name, s.out, s.read() }

// read returns the number of input bytes consumed.
func (s *stream) read() int64 {
	at, err := s.in.Seek(0, io.SeekCurrent)
	if err != nil {
		panic("seek in a section: " + err.Error()) // unreachable
	}
	return at - int64(s.ahead.Buffered())
}

func (s *stream) Read(p []byte) (int, error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := s.gz.Read(p)
	s.out += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		return n, err
	}
	if bomb := s.check(); bomb != nil {
		return n, bomb
	}
	return n, err
}

// check enforces the ratio limit on the current file and on the stream so far.
func (s *stream) check() error {
	read := s.read()
	name, out, in := s.name, s.out-s.fromOut, read-s.fromIn+maxReadAhead
	if s.out > ratioFloor && s.out/s.ratio > read {
		name, out, in = "it", s.out, read
	}
	if out > ratioFloor && out/s.ratio > in {
		return TooLarge("%s unpacks to at least %d bytes from %d, a compression ratio above %d: build the package with `theseus package build`", name, out, in, s.ratio)
	}
	return nil
}
