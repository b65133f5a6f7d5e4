package consensus

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
)

// faultyLog fails its appends or its deletions on demand, or is slow.
type faultyLog struct {
	*raft.InmemStore
	failStore, failDelete atomic.Bool
	delay                 time.Duration // of each append
}

func (*faultyLog) IsMonotonic() bool { return true }

func (l *faultyLog) StoreLogs(logs []*raft.Log) error {
	time.Sleep(l.delay)
	if l.failStore.Load() {
		return syscall.ENOSPC
	}
	return l.InmemStore.StoreLogs(logs)
}

func (l *faultyLog) DeleteRange(from, to uint64) error {
	if l.failDelete.Load() {
		return syscall.ENOSPC
	}
	return l.InmemStore.DeleteRange(from, to)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var twoVoters = raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "one"}, {ID: "n2", Address: "two"}}})

// receiving returns the member n1 with a running receiver. The caller adds the library's Raft.
func receiving(t *testing.T, disk *Disk) *Raft {
	r := &Raft{self: model.Member{ID: "n1"}, Disk: disk, Contact: newContact(), lifetime: t.Context(), inbox: make(chan raft.RPC),
		answered: make(chan *raft.AppendEntriesRequest, 1), started: make(chan struct{}), ended: make(chan struct{})}
	r.stall.changed = disk.signal
	close(r.started)
	go receiver{r}.run(nil)
	t.Cleanup(func() { close(r.ended) })
	return r
}

// followerWithTail returns a follower with a real Raft. Entries 1 and 2 have term 1. Entries 3 to 20 are an
// uncommitted tail of term 2.
func followerWithTail(t *testing.T) (receiver, *faultyLog) {
	t.Helper()
	log := &faultyLog{InmemStore: raft.NewInmemStore()}
	check(t, log.StoreLogs([]*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: twoVoters}, {Index: 2, Term: 1}}))
	check(t, log.StoreLogs(entries(3, 20, 2)))
	r := receiving(t, newDisk(t.Context(), log, "data", false, appliedAt(2)))
	cache, err := newChunkLog(r.Disk, r.Elected)
	check(t, err)
	conf := settings("n1", slog.New(slog.DiscardHandler))
	conf.HeartbeatTimeout, conf.ElectionTimeout = time.Hour, time.Hour
	_, trans := raft.NewInmemTransport("one")
	r.logs = cache
	r.raft, err = raft.NewRaft(conf, nopFSM{}, rewindable{cache}, r.Disk, raft.NewInmemSnapshotStore(), inboxTransport{trans, r.inbox})
	check(t, err)
	r.Engine = &Engine{raft: r.raft}
	t.Cleanup(func() { check(t, r.raft.Shutdown().Error()) })
	return receiver{r}, log
}

func entries(from, to, term uint64) (all []*raft.Log) {
	for i := from; i <= to; i++ {
		all = append(all, &raft.Log{Index: i, Term: term})
	}
	return all
}

var fromLeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("two")}

// appendAfter returns an append request from the leader of term 3.
func appendAfter(index, term uint64, logs []*raft.Log) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: fromLeader, Term: 3, PrevLogEntry: index, PrevLogTerm: term, Entries: logs}
}

func snapshotAt(index, term uint64) *raft.InstallSnapshotRequest {
	return &raft.InstallSnapshotRequest{RPCHeader: fromLeader, SnapshotVersion: 1, Term: 3, LastLogIndex: index, LastLogTerm: term,
		Configuration: twoVoters, ConfigurationIndex: 1, Size: 1}
}

func wantAccepted(t *testing.T, a raft.RPCResponse) {
	t.Helper()
	if !succeeded(a) || a.Error != nil {
		t.Fatalf("refused: %+v, %v", a.Response, a.Error)
	}
}

// wantEnd checks the last index and term that Raft uses for voting.
func (r receiver) wantEnd(t *testing.T, index, term uint64) {
	t.Helper()
	if gotTerm, gotIndex := r.Engine.Last(); gotIndex != index || gotTerm != term {
		t.Errorf("raft ends at %d in term %d, want %d in term %d", gotIndex, gotTerm, index, term)
	}
}

func TestReceive_DoesNotCommitStaleTail(t *testing.T) {
	r, _ := followerWithTail(t)
	q := appendAfter(1, 1, entries(2, 2, 1)) // as truncated by a leader of an older release
	q.LeaderCommitIndex = 30
	wantAccepted(t, r.appendEntries(q))
	if got := r.CommitIndex(); got != 2 {
		t.Errorf("committed up to %d, want 2", got)
	}
}

func TestShorten_CapsCommitIndex(t *testing.T) {
	q := appendAfter(2, 1, entries(3, 20, 3))
	for _, l := range q.Entries {
		l.Data = make([]byte, messageLimit/8)
	}
	q.LeaderCommitIndex = 20
	if shorten(q, messageLimit); q.LeaderCommitIndex != 10 {
		t.Errorf("entries up to 10 are sent with the commit index %d", q.LeaderCommitIndex)
	}
}

func TestReceive_SnapshotDiscardsStaleTail(t *testing.T) {
	r, log := followerWithTail(t)
	wantAccepted(t, r.installSnapshot(snapshotAt(5, 3), strings.NewReader("x")))
	r.wantEnd(t, 5, 3)
	if last, _ := log.LastIndex(); last != 0 {
		t.Errorf("the log ends at %d, want it empty", last)
	}
	wantAccepted(t, r.appendEntries(appendAfter(5, 3, entries(6, 7, 3))))
	r.wantEnd(t, 7, 3)
}

func TestReceive_AppendAcrossSnapshot(t *testing.T) {
	r, _ := followerWithTail(t)
	wantAccepted(t, r.installSnapshot(snapshotAt(25, 3), strings.NewReader("x")))
	wantAccepted(t, r.appendEntries(appendAfter(25, 3, entries(26, 27, 3))))
	wantAccepted(t, r.appendEntries(appendAfter(23, 3, entries(24, 29, 3))))
	r.wantEnd(t, 29, 3)
	if succeeded(r.appendEntries(appendAfter(25, 2, entries(26, 30, 3)))) {
		t.Error("accepted an append whose entry 25 conflicts with the snapshot")
	}
}

func TestReceive_SnapshotKeepsAcknowledgedEntries(t *testing.T) {
	r, log := followerWithTail(t)
	wantAccepted(t, r.appendEntries(appendAfter(2, 1, entries(3, 9, 3))))
	content := strings.NewReader("x")
	wantAccepted(t, r.installSnapshot(snapshotAt(5, 3), content))
	if last, _ := log.LastIndex(); last != 9 || content.Len() > 0 {
		t.Errorf("the log ends at %d, want 9; %d bytes of the snapshot are unread", last, content.Len())
	}
}

func TestReceive_RecoversFromFailedTailOverwrite(t *testing.T) {
	for name, fault := range map[string]func(*faultyLog) *atomic.Bool{
		"append": func(l *faultyLog) *atomic.Bool { return &l.failStore },
		"cut":    func(l *faultyLog) *atomic.Bool { return &l.failDelete },
	} {
		t.Run(name, func(t *testing.T) {
			r, log := followerWithTail(t)
			q := appendAfter(2, 1, entries(3, 4, 3))
			fault(log).Store(true)
			if a := r.appendEntries(q); succeeded(a) || !errors.Is(a.Error, syscall.ENOSPC) || !errors.Is(r.NotAppending(), syscall.ENOSPC) {
				t.Errorf("answered %+v, %v, and reports %v", a.Response, a.Error, r.NotAppending())
			}
			fault(log).Store(false)
			wantAccepted(t, r.appendEntries(q))
			r.wantEnd(t, 4, 3)
			check(t, r.NotAppending())
		})
	}
}

func TestDisk_FailedCompactionBlocksNothing(t *testing.T) {
	r, log := followerWithTail(t)
	log.failDelete.Store(true)
	if err := r.Disk.DeleteRange(1, 2); err == nil || r.Disk.Failure() != nil {
		t.Errorf("got %v, and the failure %v", err, r.Disk.Failure())
	}
}

func TestReceive_AbortsStalledSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := followerWithTail(t)
		here, there := net.Pipe()
		defer time.AfterFunc(time.Minute, func() { there.Close() }).Stop()
		began := time.Now()
		a := r.installSnapshot(snapshotAt(25, 3), io.LimitReader(r.inbound.add(here, "n2"), 1))
		if succeeded(a) || time.Since(began) != rpcTimeout {
			t.Errorf("answered %+v after %s", a.Response, time.Since(began))
		}
	})
}

func TestAppendStall_DetectedByRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := followerWithTail(t)
		r.appendEntries(appendAfter(30, 3, nil))
		time.Sleep(time.Minute) // for example, a snapshot on a slow link
		check(t, r.NotAppending())
		r.appendEntries(appendAfter(30, 3, nil))
		if err := r.NotAppending(); err != errRefusing || len(r.Disk.Woken()) == 0 {
			t.Errorf("got %v, with %d signals", err, len(r.Disk.Woken()))
		}
		wantAccepted(t, r.appendEntries(appendAfter(2, 1, nil)))
		check(t, r.NotAppending())
	})
}

func TestAppendStall_HeartbeatsWithoutEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := followerWithTail(t)
		beatFor := func(long time.Duration, bytes int) {
			for range long / heartbeatEvery {
				time.Sleep(heartbeatEvery)
				r.stall.read(bytes)
				r.stall.heartbeat(3)
			}
		}
		wantAccepted(t, r.appendEntries(appendAfter(2, 1, nil)))
		beatFor(2*starvedLimit, 16<<10) // a large request on a slow link
		time.Sleep(2 * starvedLimit)    // out of contact
		beatFor(2*quietLimit, 200)
		check(t, r.NotAppending())
		beatFor(starvedLimit, 200)
		if err := r.NotAppending(); err != errStarved {
			t.Errorf("got %v", err)
		}
		wantAccepted(t, r.appendEntries(appendAfter(2, 1, nil)))
		check(t, r.NotAppending())
	})
}

type appliedAt uint64

func (a appliedAt) Applied() uint64 { return uint64(a) }

// A follower must not treat a newly elected leader as silent: it would start an election, depose that leader,
// and then lose the election.
func TestReceive_NewLeaderNotTreatedAsSilent(t *testing.T) {
	for name, first := range map[string]func(receiver) raft.RPCResponse{
		"append":   func(r receiver) raft.RPCResponse { return r.appendEntries(appendAfter(2, 1, entries(3, 5, 3))) },
		"snapshot": func(r receiver) raft.RPCResponse { return r.installSnapshot(snapshotAt(5, 3), strings.NewReader("x")) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r, _ := followerWithTail(t)
			time.Sleep(SilentAfter - time.Millisecond) // the election
			wantAccepted(t, first(r))
			time.Sleep(heartbeatEvery)
			wantAccepted(t, r.appendEntries(appendAfter(5, 3, entries(6, 6, 3))))
			if got := r.Contact.Silence(); got != heartbeatEvery || len(r.Contact.Missing()) > 0 {
				t.Errorf("silent for %s, want %s since its first %s, and no alarm", got, heartbeatEvery, name)
			}
		})
	}
}
