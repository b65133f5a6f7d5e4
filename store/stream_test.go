package store

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/store/blob"
)

// A valid header survives a round trip, and names only files of a generation.
func FuzzStreamHeader(f *testing.F) {
	sum := newArchive(1, 1)
	f.Add(streamHeader{Format: 1, Index: 7, Term: 2, Files: []streamFile{{recordsFile, 3}, {sum.Digest, 2}}}.encode())
	f.Add([]byte(`{"format":1,"files":[{"name":"records.db","size":-1}]}`))
	f.Add([]byte(`{"format":2,"later":true}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		h, err := decodeStreamHeader(raw)
		if err != nil {
			return
		}
		for i, file := range h.Files {
			if file.Size < 0 || i == 0 != (file.Name == recordsFile) || i > 0 && !blob.ValidDigest(file.Name) {
				t.Errorf("file %d is %+v", i, file)
			}
		}
		again, err := decodeStreamHeader(h.encode())
		if diff := cmp.Diff(h, again); err != nil || diff != "" || h.size() < 0 {
			t.Errorf("written again: %v, %d bytes\n%s", err, h.size(), diff)
		}
	})
}

// No input may create files other than those of a generation.
func FuzzUnpack(f *testing.F) {
	sum := newArchive(1, 1)
	stream := func(h streamHeader, body string) []byte {
		var b bytes.Buffer
		if err := pack(&b, h, func(w io.Writer) error {
			_, err := io.WriteString(w, body)
			return err
		}); err != nil {
			f.Fatal(err)
		}
		return b.Bytes()
	}
	f.Add(stream(streamHeader{Format: 1, Files: []streamFile{{recordsFile, 3}, {sum.Digest, 2}}}, "recar"))
	f.Add(stream(streamHeader{Format: 1, Files: []streamFile{{recordsFile, 3}, {"../../x", 2}}}, "recar"))
	f.Add(stream(streamHeader{Format: 2}, ""))
	f.Add(binary.BigEndian.AppendUint32(nil, 1<<31))
	f.Fuzz(func(t *testing.T, raw []byte) {
		dir := t.TempDir()
		inner := filepath.Join(dir, "inner")
		if err := os.MkdirAll(filepath.Join(inner, archivesDir), 0o700); err != nil {
			t.Fatal(err)
		}
		h, err := unpack(bytes.NewReader(raw), inner)
		for _, path := range filesBelow(t, dir) {
			name := strings.TrimSuffix(filepath.Base(path), ".db")
			if path != filepath.Join("inner", recordsFile) &&
				(filepath.Dir(path) != filepath.Join("inner", archivesDir) || !blob.ValidDigest(name)) {
				t.Errorf("made %s", path)
			}
		}
		if err == nil && h.size() > int64(len(raw))+streamMaxHeader {
			t.Errorf("read %d bytes out of %d", h.size(), len(raw))
		}
	})
}
