package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

const chunkSize = 512 << 10

// stage uploads size random bytes to all members through one of them, as the upgrader does.
func (h *harness) stage(through *member, size int) (model.Archive, []byte) {
	h.t.Helper()
	content := make([]byte, size)
	random := rand.NewChaCha8([32]byte{1})
	random.Read(content)
	return h.stageContent(through, content), content
}

func (h *harness) stageContent(through *member, content []byte) model.Archive {
	h.t.Helper()
	digest, size := sha256.Sum256(content), len(content)
	a := h.announce(through, digest, size)
	g, ctx := errgroup.WithContext(h.ctx())
	g.SetLimit(8)
	for number := 0; number*chunkSize < size; number++ {
		g.Go(func() error {
			piece := content[number*chunkSize : min((number+1)*chunkSize, size)]
			for {
				err := through.node.ProposeChunk(ctx, fsm.Chunk{Digest: digest, Number: uint32(number), Payload: piece})
				if model.KindOf(err) != model.Unavailable || ctx.Err() != nil {
					return err
				}
			} // retry: a busy machine may briefly have no leader
		})
	}
	must(h.t, g.Wait())
	return a
}

// announce records the start of an upload that the given member receives.
func (h *harness) announce(through *member, digest [32]byte, size int) model.Archive {
	h.t.Helper()
	a := model.Archive{Digest: hex.EncodeToString(digest[:]), Size: int64(size), Version: "1.1.0"}
	answer, err := through.node.Propose(h.ctx(), fsm.New(fsm.OpStageAnnounce,
		fsm.StageAnnounce{Staging: model.Staging{ID: "s", Archive: a, Receiver: through.self.ID}}))
	must(h.t, errors.Join(err, answer.Err()))
	return a
}

// The joiner gets the package in one snapshot, and no chunks through the log.
func TestJoin_AfterCompactedStaging(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	a, content := h.stage(h.members[1], 8<<20)
	for _, m := range h.members {
		must(t, m.node.ReadIndex(h.ctx()))
		must(t, m.node.Compact(h.ctx(), 0))
		if found, err := m.store.Log().HasStub(a.Digest); found || err != nil {
			t.Errorf("%s: its log still refers to the archive (%v)", m.self.Name, err)
		}
	}
	joiner := h.join("n3")
	must(t, joiner.node.ReadIndex(h.ctx()))
	if got := h.log.count("member=n3", `msg="Installed remote snapshot"`); got != 1 {
		t.Errorf("%d snapshots were installed, want 1", got)
	}
	if chunks := chunksInLog(t, joiner.store); chunks > 0 {
		t.Errorf("%d chunks arrived by AppendEntries, want 0", chunks)
	}
	joiner.wantPackage(a, content)
}

// chunksInLog counts the chunks in a log. These tests never compact the joiner's log.
func chunksInLog(t *testing.T, s *store.Store) (chunks int) {
	t.Helper()
	first, err := s.Log().FirstIndex()
	must(t, err)
	last, err := s.Log().LastIndex()
	must(t, err)
	for i := first; i <= last; i++ {
		var l raft.Log
		must(t, s.Log().GetLog(i, &l))
		if l.Type == raft.LogCommand && fsm.IsChunk(l.Data) {
			chunks++
		}
	}
	return chunks
}

func (m *member) wantPackage(a model.Archive, content []byte) {
	m.t.Helper()
	archive, err := m.store.Archive(a.Digest)
	must(m.t, err)
	defer archive.Close()
	got := make([]byte, a.Size)
	if _, err := archive.ReadAt(got, 0); err != nil && !errors.Is(err, io.EOF) {
		m.t.Fatal(err)
	}
	if !bytes.Equal(got, content) {
		m.t.Errorf("%s has the wrong package content", m.self.Name)
	}
}

func TestStaging_LeaderChange(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	moved := make(chan error, 1)
	go func() { moved <- h.members[2].node.HandOver(h.ctx(), "n3") }()
	a, content := h.stage(h.members[1], 8<<20)
	must(t, <-moved)
	for _, m := range h.members {
		must(t, m.node.ReadIndex(h.ctx()))
		m.wantPackage(a, content)
	}
}

func TestPropose_TooLarge(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	err := h.members[1].node.calls.Post(h.ctx(), h.members[0].self.ID, "/propose", make([]byte, port.Limit+1), nil)
	if model.KindOf(err) != model.TooLarge || !strings.Contains(err.Error(), "the limit is") {
		t.Errorf("got %v", err)
	}
}
