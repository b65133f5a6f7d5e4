package raftlog

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/internal/storetest"
)

func TestEntry_RoundTrip(t *testing.T) {
	entries := []raft.Log{
		{},
		{Index: 1, Term: 2, Type: raft.LogNoop, AppendedAt: time.Unix(1, 2).UTC()},
		{Index: math.MaxUint64, Term: math.MaxUint64, Type: raft.LogConfiguration, Data: []byte("servers")},
		{Index: 3, Data: []byte(`{}`), Extensions: []byte{0, 1}, AppendedAt: time.Unix(-1, 999999999).UTC()},
		{Index: 4, Type: raft.LogConfiguration, Data: []byte{0x01, 1, 2}},
		{Index: 5, Data: []byte{0x01}}, // a malformed chunk must be kept as it is
	}
	for _, want := range entries {
		var got raft.Log
		s, err := decodeEntry(encodeEntry(&want, formStub), &got)
		if err != nil || s != nil {
			t.Fatalf("decode: stub %v, %v", s, err)
		}
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Error(diff)
		}
	}
}

func TestEntry_ChunkBecomesStub(t *testing.T) {
	c := storetest.NewArchive(1000, 1)
	raw := encodeEntry(&raft.Log{Index: 7, Term: 1, Type: raft.LogCommand, Data: fsm.EncodeChunk(c.Chunks()[0])}, formStub)
	if bytes.Contains(raw, c.Bytes) {
		t.Error("the payload is in the entry")
	}
	var got raft.Log
	s, err := decodeEntry(raw, &got)
	if err != nil {
		t.Fatal(err)
	}
	want := &stub{digest: c.Sum, number: 0, length: 1000, sum: sha256.Sum256(c.Bytes), form: formStub}
	if diff := cmp.Diff(want, s, cmp.AllowUnexported(stub{})); diff != "" {
		t.Error(diff)
	}
	if got.Index != 7 || got.Data != nil {
		t.Errorf("entry %d with %d bytes", got.Index, len(got.Data))
	}
}

func TestStub_ChangedPayload(t *testing.T) {
	c := storetest.NewArchive(1000, 1)
	for _, form := range []byte{formStub, formCRC} {
		entry := fsm.EncodeChunk(c.Chunks()[0])
		s, err := decodeEntry(encodeEntry(&raft.Log{Type: raft.LogCommand, Data: entry}, form), &raft.Log{})
		if err != nil {
			t.Fatal(err)
		}
		payload := bytes.Clone(c.Bytes)
		if got, err := s.fill(payload); err != nil || !bytes.Equal(got, entry) {
			t.Errorf("form %d: the entry is not restored: %v", form, err)
		}
		payload[500]++
		if _, err := s.fill(payload); err == nil {
			t.Errorf("form %d: a changed payload is accepted", form)
		}
	}
}

// Any entry that decodes must survive a round trip.
func FuzzDecodeEntry(f *testing.F) {
	f.Add(encodeEntry(&raft.Log{Index: 1, Term: 2, Data: []byte("{}"), Extensions: []byte("x")}, formStub))
	f.Add(encodeEntry(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: fsm.EncodeChunk(storetest.NewArchive(10, 1).Chunks()[0])}, formCRC))
	f.Add([]byte{entryVersion})
	f.Fuzz(func(t *testing.T, raw []byte) {
		var l raft.Log
		s, err := decodeEntry(raw, &l)
		if err != nil {
			return
		}
		again := appendEntry(&l, raw[1], l.Data)
		if s != nil {
			data := binary.BigEndian.AppendUint32(s.digest[:], s.number)
			data = append(binary.BigEndian.AppendUint32(data, s.length), s.sum[:]...)
			again = appendEntry(&l, raw[1], data)
		}
		var l2 raft.Log
		s2, err := decodeEntry(again, &l2)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(l, l2) + cmp.Diff(s, s2, cmp.AllowUnexported(stub{})); diff != "" {
			t.Error(diff)
		}
	})
}
