package consensus

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
)

const (
	// deltaBlock is the distance between the indexed positions of the base. The index takes 16 to 32 bytes
	// per block.
	deltaBlock = 8 << 10
	// deltaAnchor is the number of bytes hashed at each indexed position.
	deltaAnchor = 16
	// deltaSkip is the number of bytes skipped after a block without a match, so that new data is encoded quickly.
	// A later match extends backwards over them.
	deltaSkip = 3 * deltaBlock
	// shortestCopy is the minimum length of a match.
	shortestCopy = 64
	// firstRead is the number of bytes that are compared first. Most matches of a tar's padding end within them.
	firstRead = 512
)

// deltaIndex finds the ranges that a piece shares with a base. It is safe for concurrent use.
type deltaIndex struct {
	base io.ReaderAt
	size int64
	// slots is a hash table in which a collision drops the later block. A slot holds the upper half
	// of an anchor's hash and the block's number plus one.
	slots []uint64
}

// newDeltaIndex indexes a base in one pass.
func newDeltaIndex(base io.ReaderAt, size int64) (*deltaIndex, error) {
	x := &deltaIndex{base: base, size: size, slots: make([]uint64, 2<<bits.Len64(uint64(size/deltaBlock)))}
	buffer := make([]byte, 64*deltaBlock)
	for offset := int64(0); offset < size; offset += int64(len(buffer)) {
		part := buffer[:min(int64(len(buffer)), size-offset)]
		if n, err := base.ReadAt(part, offset); n < len(part) {
			return nil, fmt.Errorf("build an index of the base of a delta: %w", err)
		}
		for at := 0; at+deltaAnchor <= len(part); at += deltaBlock {
			if slot, tag := x.slot(part[at:]); *slot == 0 {
				*slot = tag<<32 | uint64((offset+int64(at))/deltaBlock+1)
			}
		}
	}
	return x, nil
}

func (x *deltaIndex) slot(b []byte) (slot *uint64, tag uint64) {
	hi, lo := bits.Mul64(binary.LittleEndian.Uint64(b)^0x9e3779b97f4a7c15, binary.LittleEndian.Uint64(b[8:])^0xc2b2ae3d27d4eb4f)
	hash := hi ^ lo
	return &x.slots[hash&uint64(len(x.slots)-1)], hash >> 32
}

// Append appends the delta of a piece. It returns nil if the piece shares nothing with the base.
func (x *deltaIndex) Append(delta, piece []byte) ([]byte, error) {
	var scratch []byte
	done, misses := 0, 0 // piece[:done] is encoded
	for at := 0; at+deltaAnchor <= len(piece); at++ {
		if slot, tag := x.slot(piece[at:]); *slot != 0 && *slot>>32 == tag {
			if scratch == nil {
				scratch = make([]byte, 16*deltaBlock)
			}
			offset := int64(uint32(*slot)-1) * deltaBlock
			before, after, err := x.extend(piece[done:at], piece[at:], offset, scratch)
			if err != nil {
				return nil, err
			}
			if before+after >= shortestCopy {
				delta = appendCopy(appendLiteral(delta, piece[done:at-before]), offset-int64(before), before+after)
				done, misses = at+after, 0
				at = max(at, done-1)
				continue
			}
			at += after // skip the short match, or a run of one repeated byte would be compared at every position
		}
		if misses++; misses == deltaBlock {
			at, misses = at+deltaSkip, 0
		}
	}
	if done == 0 {
		return nil, nil
	}
	return appendLiteral(delta, piece[done:]), nil
}

// extend returns how many bytes at the end of left match the base before offset, and how many at the start of
// right match it from offset on.
func (x *deltaIndex) extend(left, right []byte, offset int64, scratch []byte) (before, after int, err error) {
	for equal := true; equal && after < len(right) && offset+int64(after) < x.size; {
		theirs := scratch[:min(nextRead(after, scratch), int64(len(right)-after), x.size-offset-int64(after))]
		if n, err := x.base.ReadAt(theirs, offset+int64(after)); n < len(theirs) {
			return 0, 0, fmt.Errorf("read the base of a delta: %w", err)
		}
		n := len(theirs)
		if equal = bytes.Equal(theirs, right[after:after+n]); !equal {
			for n = 0; theirs[n] == right[after+n]; n++ {
			}
		}
		after += n
	}
	for equal := true; equal && before < len(left) && int64(before) < offset; {
		theirs := scratch[:min(nextRead(before, scratch), int64(len(left)-before), offset-int64(before))]
		if n, err := x.base.ReadAt(theirs, offset-int64(before+len(theirs))); n < len(theirs) {
			return 0, 0, fmt.Errorf("read the base of a delta: %w", err)
		}
		for i := len(theirs) - 1; i >= 0 && equal; i-- {
			if equal = theirs[i] == left[len(left)-before-1]; equal {
				before++
			}
		}
	}
	return before, after, nil
}

// nextRead returns how many bytes to compare after so many have matched.
func nextRead(matched int, scratch []byte) int64 {
	return int64(min(firstRead+16*matched, len(scratch)))
}
