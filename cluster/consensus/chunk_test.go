package consensus

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// newCodec returns the ChunkCodec of a member that has a one-chunk package, and that chunk.
func newCodec(t *testing.T) (*ChunkCodec, fsm.Chunk) {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	spool, err := s.Uploads().Spool()
	if err != nil {
		t.Fatal(err)
	}
	chunk := fsm.Chunk{Payload: bytes.Repeat([]byte("payload "), 1000)}
	_, errWrite := spool.Write(chunk.Payload)
	digest, _, errFinish := spool.Finish()
	_, errDigest := hex.Decode(chunk.Digest[:], []byte(digest))
	if err := errors.Join(errWrite, errFinish, errDigest, spool.Keep()); err != nil {
		t.Fatal(err)
	}
	return newChunkCodec(s), chunk
}

func TestUnpack_RestoresEntryOrRejectsChunk(t *testing.T) {
	c, chunk := newCodec(t)
	entry := fsm.EncodeChunk(chunk)
	c.Proposed("n2", entry, nil)
	packed := c.For("n2", entry)
	if got, err := c.Unpack(packed); err != nil || !bytes.Equal(got, entry) {
		t.Fatalf("the entry is not restored: %v", err)
	}
	for cut := range packed {
		if _, err := c.Unpack(packed[:cut]); err == nil {
			t.Errorf("a chunk truncated to %d bytes was accepted", cut)
		}
	}
	entry[len(entry)-1]++
	if _, err := c.Unpack(c.For("n2", entry)); err == nil {
		t.Error("a copy that differs from the sender's is accepted")
	}
}

func TestPack_SkipsChunkThatDiffersFromProposal(t *testing.T) {
	c, chunk := newCodec(t)
	entry := fsm.EncodeChunk(chunk)
	c.Proposed("n2", entry, nil)
	c.Proposed("n2", entry, c.For("n2", entry))
	if c.For("n3", entry) == nil {
		t.Fatal("the proposed chunk is not packed")
	}
	if entry[len(entry)-1]++; c.For("n3", entry) != nil {
		t.Error("a follower would get bytes that differ from the leader's log")
	}
}

func TestFor_KeepsChunksWhileMembersReceiveThem(t *testing.T) {
	c, chunk := newCodec(t)
	synctest.Test(t, func(t *testing.T) {
		entry := fsm.EncodeChunk(chunk)
		c.Proposed("n2", entry, nil)
		c.Proposed("n2", entry, c.For("n2", entry))
		for _, member := range []string{"n3", "n4"} {
			if time.Sleep(keptFor - time.Second); c.For(member, entry) == nil {
				t.Errorf("%s gets the whole chunk", member)
			}
		}
		if time.Sleep(keptFor + time.Second); c.For("n5", entry) != nil {
			t.Error("an unused chunk is still kept")
		}
	})
}
