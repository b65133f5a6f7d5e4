package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/datadir"
)

func (m *member) awaitNoLeader() {
	for changed := m.node.Leadership(); ; changed = m.node.Leadership() {
		if _, led := m.node.Leader(); !led {
			return
		}
		<-changed
	}
}

// The error of a member without a quorum lists the members that do not answer, and suggests a fix.
func TestNoLeader_NamesDownMembers(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	left := h.members[0].node
	if why := left.NoLeader(); why != "" {
		t.Errorf("with a leader: %q", why)
	}
	if there, known := left.Quorum(); !there || !known || left.State().Voters != 3 {
		t.Errorf("with a leader: quorum %t, known %t; %+v", there, known, left.State())
	}
	h.members[1].kill()
	h.members[2].kill()
	h.members[0].awaitNoLeader()
	eventually(t, "NoLeader names the members that are down", func() error {
		return containsAll(left.NoLeader(), []string{"there is no leader: ", "n2 does not answer", "n3 does not answer", "Start the members that are down", "docs/recovery.md"})
	})
	if there, known := left.Quorum(); there || !known || left.State().Leader != "" {
		t.Errorf("alone: quorum %t, known %t; %+v", there, known, left.State())
	}
	h.members[1].start(Config{})
	h.leader()
}

// Two of three members have lost their logs, so no leader can be elected. The third member's error explains
// how to recover, and the other two rejoin after the recovery.
func TestNoLeader_ExplainsRecoveryIfMajorityLostLogs(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	whole, lost := h.members[0], h.members[1:]
	whole.write("a")
	h.sameRecords()
	opened := make(chan error, len(lost))
	for _, m := range lost {
		m.kill()
		must(t, os.Remove(filepath.Join(m.dir, "raft.db")))
		must(t, datadir.Resync(m.dir, m.log))
	}
	whole.awaitNoLeader()
	for _, m := range lost {
		m.listen(m.self.Raft)
		go func() { opened <- m.tryOpen(Config{}) }()
	}
	wanted := []string{"there is no leader: ", "n2 has lost its Raft log", "n3 has lost its Raft log", "recover the quorum (docs/recovery.md)"}
	eventually(t, "the remaining member reports why there is no leader", func() error { return containsAll(whole.node.NoLeader(), wanted) })
	brief, cancel := context.WithTimeout(h.ctx(), time.Second)
	defer cancel()
	_, err := whole.node.Propose(brief, createProfile("b"))
	if err == nil || containsAll(err.Error(), wanted) != nil {
		t.Errorf("a write ends with %v", err)
	}
	eventually(t, "an operator's write is refused before its deadline", func() error {
		brief, cancel := context.WithTimeout(h.ctx(), time.Second)
		defer cancel()
		_, err := whole.node.Propose(brief, createProfile("c"))
		if err == nil || brief.Err() != nil {
			return fmt.Errorf("it was accepted, or held until its deadline: %v", err)
		}
		return containsAll(err.Error(), wanted)
	})

	whole.kill()
	whole.writePeersFile(peersOf(whole))
	whole.start(Config{})
	for range lost {
		must(t, <-opened)
	}
	h.sameRecords()
	if n := len(h.leader().node.Voters()); n != 3 {
		t.Errorf("got %d voters, want 3", n)
	}
}

func containsAll(text string, parts []string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q does not contain %q", text, part)
		}
	}
	return nil
}
