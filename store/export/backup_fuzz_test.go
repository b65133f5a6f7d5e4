package export

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/theseusd/theseus/model"
)

// sealed appends a valid trailer to lines, since a fuzzer cannot guess checksums.
func sealed(lines []byte) []byte {
	b := NewBackupWriter(nil, model.BackupHeader{})
	b.sum.Reset()
	b.sum.Write(lines)
	var out bytes.Buffer
	b.to.Reset(&out)
	out.Write(lines)
	b.records = max(0, bytes.Count(lines, []byte("\n"))-1)
	if _, err := b.Close(); err != nil {
		panic(err)
	}
	return out.Bytes()
}

// Any backup that can be read survives a round trip.
func FuzzBackup(f *testing.F) {
	var real bytes.Buffer
	w := NewBackupWriter(&real, model.BackupHeader{Format: BackupFormat, Version: "1.0.0", Level: 5})
	for _, r := range []Record{
		{History, []byte{1}, json.RawMessage(`{"id":"u","phase":"finished"}`)},
		{Profiles, []byte("p"), json.RawMessage(`{"Name":"p","Params":{"a":1e3}}`)},
		{Users, []byte("admin"), json.RawMessage(`{"name":"admin","password":"x","role":"admin"}`)},
	} {
		if err := w.Add(r); err != nil {
			f.Fatal(err)
		}
	}
	if _, err := w.Close(); err != nil {
		f.Fatal(err)
	}
	if _, err := ReadBackup(bytes.NewReader(real.Bytes()), nil); err != nil {
		f.Fatal(err)
	}
	lines := bytes.TrimSuffix(real.Bytes(), []byte("\n"))
	f.Add(real.Bytes())
	f.Add(lines[:bytes.LastIndexByte(lines, '\n')+1])
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, file := range [][]byte{raw, sealed(raw)} {
			var again bytes.Buffer
			var w *BackupWriter
			found, err := ReadBackup(bytes.NewReader(file), func(h model.BackupHeader, r Record) error {
				if w == nil {
					w = NewBackupWriter(&again, h)
				}
				return w.Add(r)
			})
			if err != nil || w == nil {
				continue
			}
			if _, err := w.Close(); err != nil {
				t.Fatal(err)
			}
			same, err := ReadBackup(&again, nil)
			if err != nil || same.Digest != found.Digest || same.Records != found.Records || same.Header != found.Header {
				t.Fatalf("%+v was re-encoded as %+v: %v", found, same, err)
			}
			h, sum, err := PeekBackup(bytes.NewReader(file), int64(len(file)))
			if err != nil || h != found.Header || sum != found.SHA256 {
				t.Fatalf("Peek returned %+v with %s: %v", h, sum, err)
			}
		}
	})
}
