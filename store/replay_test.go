package store

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
	"github.com/theseusd/theseus/store/replay"
)

// copyAt copies the current records for a later replay, and returns the path.
func (s *member) copyAt(name string) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), name)
	if err := s.Copy(path, false); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// replayed replays the commands up to the current index on the copy at path, by way of a commands file.
func (s *member) replayed(path string) replay.Replayed {
	s.t.Helper()
	c, err := replay.Open(path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()
	after, err := c.Index()
	if err != nil {
		s.t.Fatal(err)
	}
	since, err := replay.Since(s.Log(), after, s.Applied(), 1<<20)
	if err != nil {
		s.t.Fatal(err)
	}
	file := filepath.Join(s.t.TempDir(), "commands")
	if err := since.WriteFile(file); err != nil {
		s.t.Fatal(err)
	}
	read, err := replay.ReadCommands(file)
	if err != nil {
		s.t.Fatal(err)
	}
	r, err := c.Replay(read)
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

// scenario returns the encoded commands of replay.Scenario.
func scenario() (all [][]byte) {
	c := replay.Scenario(model.Cluster{Version: "1.0.0", Level: fsm.Level})
	for i := range c.Count() {
		all = append(all, c.Data(i))
	}
	return all
}

// scenarioLog returns the scenario as a Raft log, mixed with chunks and Raft's internal entries.
func scenarioLog() (logs []*raft.Log) {
	for i, data := range scenario() {
		next := func() uint64 { return uint64(len(logs) + 1) }
		switch i % 7 {
		case 2:
			logs = append(logs, &raft.Log{Index: next(), Term: 1, Type: raft.LogNoop})
		case 4:
			logs = append(logs, configAt(next(), "n1"))
		case 5:
			logs = append(logs, newArchive(10, uint64(i)).logs(next())...)
		}
		logs = append(logs, &raft.Log{Index: next(), Term: 1, Type: raft.LogCommand, Data: data})
	}
	return logs
}

func TestReplay_SamplesCountedSeparately(t *testing.T) {
	s := newMember(t)
	s.mustCommit(commandAt(1, profile("a")))
	start := s.copyAt("start")
	s.mustCommit(commandAt(2, profile("b")))
	since, err := replay.Since(s.Log(), 1, 2, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	c, err := replay.Open(start)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r, err := c.Replay(since.Sampled(2, fsm.Samples(model.Cluster{Version: "1.0.0", Level: fsm.Level})))
	if err != nil || r.Count != 1 || r.Digest != s.digest() || r.Tried == r.Digest {
		t.Errorf("replayed %+v, %v; the records are %s", r, err, s.digest())
	}
}

func TestReplay_Errors(t *testing.T) {
	s := newMember(t)
	for i := range uint64(5) {
		s.mustCommit(commandAt(i+1, profile(fmt.Sprint(i))))
	}
	if _, err := replay.Since(s.Log(), 0, 5, 100); !errors.Is(err, raftlog.ErrTooMuch) {
		t.Errorf("more bytes than asked for: %v", err)
	}
	if err := s.Log().DeleteRange(1, 3); err != nil {
		t.Fatal(err)
	}
	if _, err := replay.Since(s.Log(), 2, 5, 1<<20); !errors.Is(err, raftlog.ErrCompacted) {
		t.Errorf("the log begins later: %v", err)
	}
	if c, err := replay.Since(s.Log(), 3, 5, 1<<20); err != nil || c.Count() != 2 {
		t.Errorf("the log begins there: %+v, %v", c, err)
	}
	if _, err := newCopy(t).Replay(&replay.Commands{After: 3}); err == nil || !strings.Contains(err.Error(), "the copy is at 0") {
		t.Errorf("commands that follow another copy: %v", err)
	}
}

func newCopy(t *testing.T) *replay.Copy {
	t.Helper()
	c, err := replay.New(filepath.Join(t.TempDir(), "copy.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}
