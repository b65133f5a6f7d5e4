package cluster

import (
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// countingListener counts the bytes that are read from its connections.
type countingListener struct {
	*net.TCPListener
	read *atomic.Int64
}

type countingConn struct {
	*net.TCPConn
	read *atomic.Int64
}

func (l countingListener) Accept() (net.Conn, error) {
	c, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	return countingConn{c, l.read}, nil
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.TCPConn.Read(b)
	c.read.Add(int64(n))
	return n, err
}

// upload stores a package on a member, as an upload through the API does.
func (m *member) upload(content []byte) {
	m.t.Helper()
	spool, err := m.store.Uploads().Spool()
	must(m.t, err)
	_, errWrite := spool.Write(content)
	_, _, errFinish := spool.Finish()
	must(m.t, errors.Join(errWrite, errFinish, spool.Keep()))
}

func TestStaging_SendsOnlyChanges(t *testing.T) {
	t.Parallel()
	const size = 6 << 20
	previous := make([]byte, size)
	rand.NewChaCha8([32]byte{2}).Read(previous)
	next := slices.Concat(previous[:1<<20+5], []byte("a change that shifts the rest"), previous[1<<20:])
	for name, c := range map[string]struct {
		without []int // the members that lack the previous package; n1 leads, and n2 gets the upload
		whole   []int // the members that must be sent all bytes
	}{
		"all have the previous package": {},
		"a follower lacks it":           {without: []int{2}, whole: []int{2}},
		"the leader lacks it":           {without: []int{0}, whole: []int{0, 2}},
		"the receiver lacks it":         {without: []int{1}, whole: []int{0, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			var h *harness
			for attempt := 0; h == nil; attempt++ {
				if attempt == 10 {
					t.Fatal("the leader has changed in each staging")
				}
				h = stageAfter(t, previous, next, c.without)
			}
			for i, m := range h.members {
				if received := m.received.Load(); received > size/10 != slices.Contains(c.whole, i) {
					t.Errorf("%s received %d bytes for a package of %d", m.self.Name, received, size)
				}
			}
		})
	}
}

// stageAfter stages next through n2 of a new cluster, whose members have previous unless they are in without.
// It returns nil if the leader has changed, since a new one sends whole chunks.
func stageAfter(t *testing.T, previous, next []byte, without []int) *harness {
	h := newCluster(t, 3)
	receiver := h.members[1]
	for i, m := range h.members {
		if !slices.Contains(without, i) {
			m.upload(previous)
		}
	}
	base := h.announce(receiver, sha256.Sum256(previous), len(previous))
	answer, err := h.leader().node.Propose(h.ctx(), fsm.New(fsm.OpStageCommit,
		fsm.StageCommit{ID: "s", Upgrade: model.Upgrade{ID: "u", Archive: base, Phase: model.PhaseFinished, Completed: true}}))
	must(t, errors.Join(err, answer.Err()))
	receiver.upload(next)
	term := receiver.node.raft.Term()
	staged := h.stageContent(receiver, next)
	for _, m := range h.members {
		must(t, m.node.ReadIndex(h.ctx()))
		m.wantPackage(staged, next)
	}
	if receiver.node.raft.Term() != term || h.leader() != h.members[0] {
		return nil
	}
	return h
}
