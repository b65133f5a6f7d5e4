package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// The code in delta*.go encodes a piece of one file as ranges of another file, the base, and literal bytes.
// Both sides have the base, so the encoder compares bytes and needs no strong hash.
//
// A delta is a sequence of operations. Each is a varint of twice its length, plus one for a copy,
// followed by the literal bytes or by a varint of the offset in the base.

// errMalformedDelta is returned for bytes that are not a delta of the expected size.
var errMalformedDelta = errors.New("malformed delta")

// appendCopy appends an operation that copies a range of the base.
func appendCopy(delta []byte, offset int64, length int) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(delta, uint64(length)<<1|1), uint64(offset))
}

func appendLiteral(delta, literal []byte) []byte {
	if len(literal) == 0 {
		return delta
	}
	return append(binary.AppendUvarint(delta, uint64(len(literal))<<1), literal...)
}

// applyDelta decodes a delta into out. The decoded length must equal len(out).
func applyDelta(out, delta []byte, base io.ReaderAt) error {
	for len(delta) > 0 {
		op, n := binary.Uvarint(delta)
		length := op >> 1
		if n <= 0 || length > uint64(len(out)) {
			return errMalformedDelta
		}
		part := out[:length]
		delta, out = delta[n:], out[length:]
		if op&1 == 0 {
			if len(delta) < len(part) {
				return errMalformedDelta
			}
			delta = delta[copy(part, delta):]
			continue
		}
		offset, n := binary.Uvarint(delta)
		if n <= 0 || offset>>62 != 0 {
			return errMalformedDelta
		}
		if read, err := base.ReadAt(part, int64(offset)); read < len(part) {
			return fmt.Errorf("read the base of a delta: %w", err)
		}
		delta = delta[n:]
	}
	if len(out) > 0 {
		return errMalformedDelta
	}
	return nil
}
