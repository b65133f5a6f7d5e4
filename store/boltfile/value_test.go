package boltfile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// filled returns a file with one value per byte of keys: that byte, repeated size times.
func filled(t testing.TB, size int, keys string) *File {
	t.Helper()
	f, err := OpenOrCreate(filepath.Join(t.TempDir(), "values.db"))
	if err == nil {
		err = MakeBuckets(f, bucketTest)
	}
	if err == nil {
		err = f.Update(func(tx *bolt.Tx) error {
			for _, key := range []byte(keys) {
				if err := tx.Bucket(bucketTest).Put([]byte{key}, bytes.Repeat([]byte{key}, size)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestCopy_SmallAndLargeValues(t *testing.T) {
	for _, size := range []int{1, largeValue - 1, largeValue, 10 * largeValue} {
		f := filled(t, size, "ab")
		defer f.Close()
		for _, key := range []byte("ab") {
			into := make([]byte, size+1)
			err := f.View(func(tx *bolt.Tx) error {
				n, err := f.Copy(into, tx.Bucket(bucketTest).Get([]byte{key}))
				into = into[:n]
				return err
			})
			if err != nil || !bytes.Equal(into, bytes.Repeat([]byte{key}, size)) {
				t.Errorf("%d bytes of %c: got %d, %v", size, key, len(into), err)
			}
		}
	}
}

func TestCopy_TruncatedFile(t *testing.T) {
	f := filled(t, 100*largeValue, "a")
	defer f.Close()
	err := f.View(func(tx *bolt.Tx) error {
		value := tx.Bucket(bucketTest).Get([]byte("a"))
		if err := os.Truncate(f.Path(), tx.Size()-50*largeValue); err != nil {
			return err
		}
		_, err := f.Copy(make([]byte, len(value)), value)
		return err
	})
	var damaged *DamagedError
	if !errors.As(err, &damaged) {
		t.Errorf("%v", err)
	}
}

// BenchmarkLargeValues compares reading through the memory map with Copy, on a freshly opened file.
func BenchmarkLargeValues(b *testing.B) {
	const keys = "abcdefghijklmnopqrstuvwxyz"
	into := make([]byte, 512<<10)
	f := filled(b, len(into), keys)
	path := f.Path()
	if err := f.Close(); err != nil {
		b.Fatal(err)
	}
	fromMemory := func(_ *File, value []byte) (int, error) { return copy(into, value), nil }
	byRead := func(f *File, value []byte) (int, error) { return f.Copy(into, value) }
	for name, get := range map[string]func(*File, []byte) (int, error){"memory": fromMemory, "read": byRead} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(keys) * len(into)))
			for range b.N {
				b.StopTimer()
				f, err := Open(path)
				if err != nil {
					b.Fatal(err)
				}
				b.StartTimer()
				err = f.View(func(tx *bolt.Tx) error {
					for _, key := range []byte(keys) {
						if _, err := get(f, tx.Bucket(bucketTest).Get([]byte{key})); err != nil {
							return err
						}
					}
					return nil
				})
				b.StopTimer()
				if err := errors.Join(err, f.Close()); err != nil {
					b.Fatal(err)
				}
				b.StartTimer()
			}
		})
	}
}
