package boltfile

import (
	"errors"
	"io"
	"reflect"
)

// largeValue is the size from which Copy reads a value from the file and not from the mapping.
const largeValue = 16 << 10

// Copy is like the built-in copy, for a value of an open read transaction. It reads large values from the
// file, which is many times faster than taking a page fault for each page of bbolt's mapping.
func (b *File) Copy(to, value []byte) (int, error) {
	size := min(len(to), len(value))
	if size < largeValue {
		return copy(to, value), nil
	}
	n, err := b.file.ReadAt(to[:size], int64(reflect.ValueOf(value).Pointer()-b.Info().Data))
	if errors.Is(err, io.EOF) {
		err = Damaged(b.Path(), "truncated value")
	}
	return n, err
}
