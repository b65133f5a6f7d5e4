package raftlog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// Each write adds one frame to a segment, at an offset that is a multiple of 16. Numbers are
// big-endian:
//
//	payload length 4 | payload checksum 4 | checksum of these eight bytes 4 | mark 4 |
//	payload | 1 to 16 bytes of 0xff
//
// The file is zero after the last frame, and sector writes are atomic. A torn write therefore has
// an all-zero sector or a zero last byte. The checksums are seeded with the segment's salt, so that
// the data of an entry cannot be made to look like a frame.
const (
	frameAlignment = 16
	frameHeadSize  = 16
	sector         = 512
)

var (
	frameMark    = []byte{'w', 'a', 'l', 0xff}
	framePadding = bytes.Repeat([]byte{0xff}, frameAlignment)
)

type salt [8]byte

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func crcOf(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

func (s salt) sum(data []byte) uint32 { return crc32.Update(crcOf(s[:]), castagnoli, data) }

func frameSize(payload int) int {
	return (frameHeadSize + payload + 1 + frameAlignment - 1) / frameAlignment * frameAlignment
}

// frame completes a frame: b holds frameHeadSize reserved bytes and the payload. It fills in the header and
// appends the padding.
func (s salt) frame(b []byte) []byte {
	payload := b[frameHeadSize:]
	binary.BigEndian.PutUint32(b, uint32(len(payload)))
	binary.BigEndian.PutUint32(b[4:], s.sum(payload))
	binary.BigEndian.PutUint32(b[8:], s.sum(b[:8]))
	copy(b[12:], frameMark)
	return append(b, framePadding[:frameSize(len(payload))-len(b)]...)
}

// isHead reports whether data starts with a valid frame header.
func (s salt) isHead(data []byte) bool {
	return len(data) >= frameHeadSize && bytes.Equal(data[12:frameHeadSize], frameMark) && binary.BigEndian.Uint32(data[8:]) == s.sum(data[:8])
}

// payload returns the payload of the frame at the start of data, or nil if that frame is not intact.
func (s salt) payload(data []byte) []byte {
	if !s.isHead(data) {
		return nil
	}
	n := int(binary.BigEndian.Uint32(data))
	size := frameSize(n)
	if len(data) < size {
		return nil
	}
	payload, filled := data[frameHeadSize:frameHeadSize+n], data[frameHeadSize+n:size]
	if binary.BigEndian.Uint32(data[4:]) != s.sum(payload) || !bytes.Equal(filled, framePadding[:len(filled)]) {
		return nil
	}
	return payload
}

// isTorn reports whether data, which does not start with an intact frame, looks like a final write torn by a
// crash. at is its offset in the file.
func (s salt) isTorn(data []byte, at int) bool {
	for next := frameAlignment; next < len(data); next += frameAlignment {
		if s.payload(data[next:]) != nil {
			return false // a later frame exists, so this one had been synced
		}
	}
	if len(data) < frameHeadSize || data[frameHeadSize-1] == 0 {
		return true
	}
	if !s.isHead(data) {
		return false
	}
	size := frameSize(int(binary.BigEndian.Uint32(data)))
	if size > len(data) || data[size-1] == 0 {
		return true
	}
	for from := 0; from < size; {
		to := min(from+sector-(at+from)%sector, size)
		if isZero(data[from:to]) {
			return true
		}
		from = to
	}
	return false
}

func isZero(data []byte) bool {
	var zero [4096]byte
	for len(data) > 0 {
		n := min(len(data), len(zero))
		if !bytes.Equal(data[:n], zero[:n]) {
			return false
		}
		data = data[n:]
	}
	return true
}
