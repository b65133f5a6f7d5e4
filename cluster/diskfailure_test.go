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

// failingDisk is a log whose writes fail while member.full is set to an errno.
type failingDisk struct {
	consensus.Log
	of *member
}

func (d failingDisk) writeErr() error {
	if errno := d.of.full.Load(); errno != 0 {
		return fmt.Errorf("write log entries: %w", syscall.Errno(errno))
	}
	return nil
}

// failWrites makes Raft's writes fail with errno. 0 ends the failure.
func (m *member) failWrites(errno syscall.Errno) { m.full.Store(uintptr(errno)) }

func (d failingDisk) StoreLogs(logs []*raft.Log) error {
	d.of.appends.Lock()
	defer d.of.appends.Unlock()
	if err := d.writeErr(); err != nil {
		return err
	}
	return d.Log.StoreLogs(logs)
}

func (d failingDisk) Set(key, value []byte) error {
	if err := d.writeErr(); err != nil {
		return err
	}
	return d.Log.Set(key, value)
}

func (d failingDisk) SetUint64(key []byte, value uint64) error {
	if err := d.writeErr(); err != nil {
		d.of.unsaved.Store(true)
		return err
	}
	return d.Log.SetUint64(key, value)
}

const diskFullText = "no space left on device: free or add disk space"

// reportsUnable checks the disk failure that m reports for the given member. An empty reason expects no
// failure.
func (m *member) reportsUnable(of *member, reason string) error {
	got := m.node.Unable()[of.self.ID]
	if reason == "" && got != "" || !strings.Contains(got, reason) {
		return fmt.Errorf("%s reports for %s: %q", m.self.Name, of.self.Name, got)
	}
	return nil
}

// The leader steps down, and all members report the cause until the disk recovers.
func TestDiskFailure_OnLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	for _, one := range []struct {
		errno    syscall.Errno
		wantText string
	}{
		{syscall.ENOSPC, diskFullText},
		{syscall.EROFS, "read-only file system: see the kernel log for why"},
		{syscall.EDQUOT, "disk quota exceeded: raise the disk quota"},
		{syscall.EMFILE, "too many open files: raise the limit on open files"},
		{syscall.EIO, "input/output error: check the disk"},
	} {
		t.Run(one.wantText, func(t *testing.T) {
			h.t = t
			h.checkDiskFailure(one.errno, one.wantText)
		})
	}
	h.t = t
}

// checkDiskFailure fails the leader's disk, and checks each member's behaviour and reports.
func (h *harness) checkDiskFailure(errno syscall.Errno, wantText string) {
	t, full := h.t, h.leader()
	full.failWrites(errno)
	began := time.Now()
	_, err := full.node.Propose(h.ctx(), createProfile("through the full one"))
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), wantText) || time.Since(began) >= testTimeout {
		t.Errorf("write through the failing member, after %s: %v", time.Since(began), err)
	}
	if !strings.Contains(err.Error(), full.dir) {
		t.Errorf("the error does not name %s: %v", full.dir, err)
	}
	for _, m := range h.members {
		if m == full {
			continue
		}
		m.write(fmt.Sprintf("through %s: %s", m.self.Name, errno))
		eventually(t, "the others are notified", func() error { return m.reportsUnable(full, wantText) })
		peers, err := m.node.Peers(h.ctx())
		must(t, err)
		for _, p := range peers {
			if is := p.ConsensusID == full.self.ID; p.Offline != is || strings.Contains(p.Reason, wantText) != is {
				t.Errorf("%s shows %+v", m.self.Name, p)
			}
		}
	}
	if full.node.Leading() {
		t.Error("the failing member is still the leader")
	}

	full.failWrites(0)
	for _, m := range h.members {
		eventually(t, "the member has recovered", func() error { return m.reportsUnable(full, "") })
	}
	eventually(t, "the member accepts writes again", func() error {
		_, err := full.node.Propose(context.Background(), createProfile("with room"))
		return err
	})
}

// A member with a failed disk must survive an election. Every election starts a new term, and Raft panics
// if it cannot save the term.
func TestDiskFailure_SavingTerm(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m := h.members[0]
	m.failWrites(syscall.ENOSPC)
	if _, err := m.node.Propose(h.ctx(), createProfile("a")); model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), diskFullText) {
		t.Errorf("got %v", err)
	}
	eventually(t, "the member fails to save its term in an election", func() error {
		if !m.unsaved.Load() {
			return errors.New("not yet")
		}
		return nil
	})
	m.failWrites(0)
	h.leader().write("with room")

	m.failWrites(syscall.ENOSPC)
	_, err := m.node.Propose(h.ctx(), createProfile("b"))
	if err == nil {
		t.Fatal("a write to a full disk succeeded")
	}
	m.kill() // must return although Raft is blocked on saving its term
	m.failWrites(0)
	m.start(Config{})
	h.leader().write("after a restart")
}

// The test uses real resource limits. They apply to the whole process, so it runs in a child, to keep go
// test's own writes working.
func TestDiskFailure_ResourceLimits(t *testing.T) {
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
	eventually(t, "the member accepts writes again", func() error { // refused until Raft has stepped down and been re-elected
		_, err := m.node.Propose(h.ctx(), createProfile("b"))
		return err
	})
	// The first chunk of a package creates its file.
	chunk := fsm.Chunk{Digest: sha256.Sum256([]byte("x")), Payload: []byte("x")}
	h.announce(m, chunk.Digest, len(chunk.Payload))
	propose := func() error { return m.node.ProposeChunk(h.ctx(), chunk) }
	m.wantLimit(syscall.RLIMIT_NOFILE, "too many open files: raise the limit on open files", propose)
	eventually(t, "the member has recovered", func() error { return m.reportsUnable(m, "") })
	must(t, propose())
}

// wantLimit sets a resource limit to 1, and checks that write fails with an error that suggests a fix.
func (m *member) wantLimit(limit int, wantText string, write func() error) {
	m.t.Helper()
	var usual syscall.Rlimit
	must(m.t, syscall.Getrlimit(limit, &usual))
	must(m.t, syscall.Setrlimit(limit, &syscall.Rlimit{Cur: 1, Max: usual.Max}))
	err := write()
	must(m.t, syscall.Setrlimit(limit, &usual))
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), wantText) {
		m.t.Errorf("got %v", err)
	}
}
