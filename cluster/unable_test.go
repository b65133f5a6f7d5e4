package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// tight is a disk that keeps nothing while full holds an error number.
type tight struct {
	consensus.Log
	of *member
}

func (d tight) room() error {
	if errno := d.of.full.Load(); errno != 0 {
		return fmt.Errorf("write log entries: %w", syscall.Errno(errno))
	}
	return nil
}

// fills has nothing of what raft writes be kept, for a reason; 0 ends that.
func (m *member) fills(errno syscall.Errno) { m.full.Store(uintptr(errno)) }

func (d tight) StoreLogs(logs []*raft.Log) error {
	d.of.appends.Lock()
	defer d.of.appends.Unlock()
	if err := d.room(); err != nil {
		return err
	}
	return d.Log.StoreLogs(logs)
}

func (d tight) Set(key, value []byte) error {
	if err := d.room(); err != nil {
		return err
	}
	return d.Log.Set(key, value)
}

func (d tight) SetUint64(key []byte, value uint64) error {
	if err := d.room(); err != nil {
		d.of.unsaved.Store(true)
		return err
	}
	return d.Log.SetUint64(key, value)
}

const toFree = "no space left on device: free or add disk space"

// says checks what m says of a member: reason "" is that it is able.
func (m *member) says(of *member, reason string) error {
	got := m.node.Unable()[of.self.ID]
	if reason == "" && got != "" || !strings.Contains(got, reason) {
		return fmt.Errorf("%s says of %s: %q", m.self.Name, of.self.Name, got)
	}
	return nil
}

func TestALeaderWhoseLogTakesNothingHandsOverAndSaysWhyUntilThereIsRoom(t *testing.T) {
	h := newCluster(t, 3)
	for _, one := range []struct {
		errno syscall.Errno
		says  string
	}{
		{syscall.ENOSPC, toFree},
		{syscall.EROFS, "read-only file system: see the kernel log for why"},
		{syscall.EDQUOT, "disk quota exceeded: raise the disk quota"},
		{syscall.EMFILE, "too many open files: raise the limit on open files"},
		{syscall.EIO, "input/output error: check the disk"},
	} {
		t.Run(one.says, func(t *testing.T) {
			h.t = t
			h.keepsNothing(one.errno, one.says)
		})
	}
	h.t = t
}

// keepsNothing has the leader's disk fail, and holds what each member does and says.
func (h *harness) keepsNothing(errno syscall.Errno, says string) {
	t, full := h.t, h.leader()
	full.fills(errno)
	began := time.Now()
	_, err := full.node.Propose(h.ctx(), createProfile("through the full one"))
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), says) || time.Since(began) >= patienceInTests {
		t.Errorf("a write through it, after %s: %v", time.Since(began), err)
	}
	if !strings.Contains(err.Error(), full.dir) {
		t.Errorf("it does not name %s: %v", full.dir, err)
	}
	for _, m := range h.members {
		if m == full {
			continue
		}
		m.write(fmt.Sprintf("through %s: %s", m.self.Name, errno))
		eventually(t, "the others are told", func() error { return m.says(full, says) })
		peers, err := m.node.Peers(h.ctx())
		must(t, err)
		for _, p := range peers {
			if is := p.ConsensusID == full.self.ID; p.Offline != is || strings.Contains(p.Reason, says) != is {
				t.Errorf("%s shows %+v", m.self.Name, p)
			}
		}
	}
	if full.node.Leading() {
		t.Error("it leads")
	}

	full.fills(0)
	for _, m := range h.members {
		eventually(t, "it is able again", func() error { return m.says(full, "") })
	}
	eventually(t, "it takes writes again", func() error {
		_, err := full.node.Propose(context.Background(), createProfile("with room"))
		return err
	})
}

// Raft panics when it cannot save its term, and an election begins with a new one.
func TestAMemberThatCannotSaveItsTermWaitsForRoom(t *testing.T) {
	h := newCluster(t, 1)
	m := h.members[0]
	m.fills(syscall.ENOSPC)
	if _, err := m.node.Propose(h.ctx(), createProfile("a")); model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), toFree) {
		t.Errorf("got %v", err)
	}
	eventually(t, "it stands for election and cannot save its term", func() error {
		if !m.unsaved.Load() {
			return errors.New("not yet")
		}
		return nil
	})
	m.fills(0)
	h.leader().write("with room")

	m.fills(syscall.ENOSPC)
	_, err := m.node.Propose(h.ctx(), createProfile("b"))
	if err == nil {
		t.Fatal("written to a full disk")
	}
	m.kill() // ends though raft waits for its term
	m.fills(0)
	m.start(Config{})
	h.leader().write("after a restart")
}

// The limits hold for whatever a process writes or opens, so that the failures are real
// ones. The process is one of its own: what go test has this one write must not fail.
func TestAMemberThatMeetsALimitOfItsProcessSaysSoAndGoesOnWithoutIt(t *testing.T) {
	const alone = "THESEUS_TEST_LIMITED"
	if os.Getenv(alone) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), alone+"=1")
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "PASS") {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	h := newCluster(t, 1)
	m := h.members[0]
	m.wantLimit(syscall.RLIMIT_FSIZE, "file too large: raise the limit on file size", func() error {
		_, err := m.node.Propose(h.ctx(), createProfile("a"))
		return err
	})
	eventually(t, "it writes again", func() error { // refused until raft has given up leading, and leads anew
		_, err := m.node.Propose(h.ctx(), createProfile("b"))
		return err
	})
	// The first chunk of an archive makes its file.
	chunk := fsm.Chunk{Digest: sha256.Sum256([]byte("x")), Payload: []byte("x")}
	h.announce(m, chunk.Digest, len(chunk.Payload))
	propose := func() error { return m.node.ProposeChunk(h.ctx(), chunk) }
	m.wantLimit(syscall.RLIMIT_NOFILE, "too many open files: raise the limit on open files", propose)
	eventually(t, "it is able again", func() error { return m.says(m, "") })
	must(t, propose())
}

// wantLimit holds that write fails under the lowest limit there is, with what to do.
func (m *member) wantLimit(limit int, says string, write func() error) {
	m.t.Helper()
	var usual syscall.Rlimit
	must(m.t, syscall.Getrlimit(limit, &usual))
	must(m.t, syscall.Setrlimit(limit, &syscall.Rlimit{Cur: 1, Max: usual.Max}))
	err := write()
	must(m.t, syscall.Setrlimit(limit, &usual))
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), says) {
		m.t.Errorf("got %v", err)
	}
}
