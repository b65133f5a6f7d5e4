//go:build thorough

package store

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/testrig/lossyfs"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	written = 50 // params, one after the other
	begins  = 4  // the first entry that writes one
)

// entryAt is the same in each life of the store, so that its records can be told by their
// last entry alone.
func entryAt(i uint64, level int) *raft.Log {
	switch {
	case i == 1:
		return configAt(1, "n1")
	case i == 2:
		return founded(level)
	case i == 3:
		return commandAt(i, profile("p"))
	case i%97 == 0: // members go by it
		return commandAt(i, fsm.New(fsm.OpProbe, fsm.Probe{Member: "n1"}))
	}
	return commandAt(i, fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: "p", Key: keyOf(i), Value: valueAt(i)}))
}

func keyOf(i uint64) string { return fmt.Sprint(i % written) }

func valueAt(i uint64) string { return fmt.Sprint(i, " ", strings.Repeat("x", int(i*i%3000))) }

// life is the store between two power cuts: it must have what was answered for, and then
// answers for more until it is ended. Without random it does nothing.
func life(dir string, level int, was acked, random *rand.Rand) error {
	s, err := Open(dir, Options{})
	if err != nil {
		return err
	}
	last, _ := s.Log().LastIndex()
	last = max(last, s.Applied())
	vote, err := s.Log().GetUint64([]byte("vote"))
	if last < was.entries || vote < was.vote {
		return fmt.Errorf("the log ends at %d, and the vote is %d, %v", last, vote, err)
	}
	for i := s.Applied() + 1; i <= last; i++ {
		var l raft.Log
		if err := s.Log().GetLog(i, &l); err != nil {
			return fmt.Errorf("log entry %d: %w", i, err)
		}
		s.Apply([]Entry{entryOf(&l)})
	}
	if err := asWritten(s, last); err != nil {
		return err
	}
	for a := (acked{entries: last, vote: vote}); ; {
		fmt.Println(a.entries, a.vote) // also what it has found: Raft does not ask for that again
		if random == nil {
			select {} // until it is killed
		}
		if err := a.more(s, level, random); err != nil {
			return err
		}
	}
}

func entryOf(l *raft.Log) Entry {
	e := Entry{Index: l.Index, Term: l.Term, Data: l.Data}
	if l.Type == raft.LogConfiguration {
		e.Data, e.Config = nil, l.Data
	}
	return e
}

// more is one step of Raft.
func (a *acked) more(s *Store, level int, random *rand.Rand) error {
	switch random.IntN(40) {
	case 0:
		a.vote++
		return s.Log().SetUint64([]byte("vote"), a.vote)
	case 1:
		return compacted(s, a.entries)
	case 2:
		return installed(s)
	}
	var logs []*raft.Log
	for range 1 + random.IntN(4) {
		a.entries++
		logs = append(logs, entryAt(a.entries, level))
	}
	if err := s.Log().StoreLogs(logs); err != nil {
		return err
	}
	for _, l := range logs {
		if answer := s.Apply([]Entry{entryOf(l)})[0]; answer.Err() != nil {
			return fmt.Errorf("entry %d: %w", l.Index, answer.Err())
		}
	}
	return nil
}

// compacted takes a snapshot, and cuts the log behind it as Raft does.
func compacted(s *Store, last uint64) error {
	if last < 20 {
		return nil
	}
	sink, err := s.Snapshots().Create(1, last, 1, configurationOf("n1"), 1, nil)
	if err != nil {
		return err
	}
	snapshot, err := s.Snapshot()
	if err != nil {
		return err
	}
	if err := errors.Join(snapshot.Persist(sink), sink.Close()); err != nil {
		return err
	}
	return s.Log().DeleteRange(0, last-10)
}

// installed takes in a snapshot, of the store itself, and empties the log as Raft does.
func installed(s *Store) error {
	if s.Applied() == 0 {
		return nil
	}
	meta, content, err := s.Snapshots().Open("")
	if err != nil {
		return err
	}
	defer content.Close()
	sink, err := s.Snapshots().Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, content); err != nil {
		return err
	}
	if err := sink.Close(); err != nil {
		return err
	}
	_, arrived, err := s.Snapshots().Open(sink.ID())
	if err != nil {
		return err
	}
	return errors.Join(s.Restore(arrived), s.Log().DeleteRange(0, meta.Index))
}

// asWritten checks the records after entry last.
func asWritten(s *Store, last uint64) error {
	if last < begins {
		return nil
	}
	err := s.view(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			return err
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.View(func(v *fsm.View) error {
		p, err := v.Profile("p")
		if err != nil {
			return err
		}
		for i := last; i >= begins && i+written > last; i-- {
			if got := p.Params[keyOf(i)]; i%97 != 0 && got != valueAt(i) {
				return fmt.Errorf("param %s is %.20q after entry %d: entry %d wrote %.20q", keyOf(i), got, last, i, valueAt(i))
			}
		}
		return nil
	})
}

// Power cuts at any moment, also while the store recovers from the one before, on a disk that
// keeps any part of what was not synced. That a sync is missing is found.
func TestAStoreOutlivesPowerCutsWithAllThatItAnsweredFor(t *testing.T) {
	if told := os.Getenv(lifeIs); told != "" {
		var dir string
		var level int
		var a acked
		var seed uint64
		if _, err := fmt.Sscan(told, &dir, &level, &a.entries, &a.vote, &seed); err != nil {
			t.Fatal(err)
		}
		random := rand.New(rand.NewPCG(seed, 0))
		if seed == 0 {
			random = nil
		}
		t.Fatal(life(dir, level, a, random))
	}
	for name, c := range map[string]struct {
		level   int
		forgets string
	}{
		"of a cluster that can be rolled back": {level: fsm.FirstLevel},
		"whole":                                {level: fsm.Level},
		"without syncs of the stable store":    {fsm.Level, "raft.db"},
		"without syncs of the log":             {fsm.Level, "*.wal"},
		"without syncs of the records":         {fsm.Level, "records.db"},
		"without syncs of the checkpoint":      {fsm.Level, "records.db.checkpoint"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // they wait for their disks
			seed := rand.Uint64()
			disk, dir := lossyfs.New(seed), t.TempDir()
			disk.Forgets = c.forgets
			t.Cleanup(func() { _ = lossyfs.Unmount(dir) })
			n, err := outages(disk, dir, t.Name(), c.level, rand.New(rand.NewPCG(seed, 1)))
			t.Logf("seed %d, %d power cuts: %v", seed, n, err)
			if (err != nil) != (c.forgets != "") {
				t.Fail()
			}
		})
	}
}

const (
	lifeIs = "THESEUS_TEST_LIFE" // what the program of one life is told
	cuts   = 40
)

// outages cuts the power of a store again and again.
func outages(disk *lossyfs.Disk, dir, test string, level int, random *rand.Rand) (n int, err error) {
	test, _, _ = strings.Cut(test, "/")
	var a acked
	for n = range cuts {
		if err := disk.Mount(dir); err != nil {
			return n, err
		}
		// Every other life writes nothing: it answers for what it has found.
		steps, seed := 1, uint64(0)
		if n%2 == 0 {
			steps, seed = 1+random.IntN(300), random.Uint64()
		}
		cmd := exec.Command(os.Args[0], "-test.run=^"+test+"$")
		cmd.Env = append(os.Environ(), fmt.Sprint(lifeIs, "=", dir, " ", level, " ", a.entries, " ", a.vote, " ", seed))
		said, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return n, err
		}
		lines := bufio.NewReader(said)
		for ; steps > 0 && err == nil; steps-- {
			err = a.hear(lines)
		}
		if err != nil {
			return n, err
		}
		if random.IntN(2) == 0 {
			lossyfs.Cut(disk)
		} else {
			disk.Disconnect()
		}
		_ = cmd.Process.Kill()
		for a.hear(lines) == nil { // what it has said since rests on syncs before the cut
		}
		_ = cmd.Wait()
	}
	return n, nil
}

// hear reads what a life has answered for.
func (a *acked) hear(lines *bufio.Reader) error {
	line, err := lines.ReadString('\n')
	var next acked
	if _, scan := fmt.Sscan(line, &next.entries, &next.vote); err != nil || scan != nil {
		rest, _ := io.ReadAll(lines)
		return fmt.Errorf("with %+v answered for: %s%s", *a, line, rest)
	}
	*a = next
	return nil
}
