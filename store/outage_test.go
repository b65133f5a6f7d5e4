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
	paramCount      = 50 // number of params, written in rotation
	firstParamEntry = 4  // the first entry that writes a param
)

// entryAt returns the entry for index i. It is the same in every process, so the last index determines the
// expected records.
func entryAt(i uint64, level int) *raft.Log {
	switch {
	case i == 1:
		return configAt(1, "n1")
	case i == 2:
		return clusterInit(level)
	case i == 3:
		return commandAt(i, profile("p"))
	case i%97 == 0: // an occasional command that is not a param write
		return commandAt(i, fsm.New(fsm.OpProbe, fsm.Probe{Member: "n1"}))
	}
	return commandAt(i, fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: "p", Key: keyOf(i), Value: valueAt(i)}))
}

func keyOf(i uint64) string { return fmt.Sprint(i % paramCount) }

func valueAt(i uint64) string { return fmt.Sprint(i, " ", strings.Repeat("x", int(i*i%3000))) }

// runStore is the child process between two power cuts. It checks that the store has everything acknowledged
// so far, and then acknowledges more writes until it is killed. With a nil random it writes nothing.
func runStore(dir string, level int, was acked, random *rand.Rand) error {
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
	if err := checkRecords(s, last); err != nil {
		return err
	}
	for a := (acked{entries: last, vote: vote}); ; {
		fmt.Println(a.entries, a.vote) // recovered entries count as acknowledged: Raft does not resend them
		if random == nil {
			select {} // until it is killed
		}
		if err := a.step(s, level, random); err != nil {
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

// step simulates one Raft operation.
func (a *acked) step(s *Store, level int, random *rand.Rand) error {
	switch random.IntN(40) {
	case 0:
		a.vote++
		return s.Log().SetUint64([]byte("vote"), a.vote)
	case 1:
		return compactLog(s, a.entries)
	case 2:
		return installOwnSnapshot(s)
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

// compactLog takes a snapshot and compacts the log, as Raft does.
func compactLog(s *Store, last uint64) error {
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

// installOwnSnapshot installs a snapshot of the store itself and empties the log, as Raft does.
func installOwnSnapshot(s *Store) error {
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

// checkRecords checks the records after entry last.
func checkRecords(s *Store, last uint64) error {
	if last < firstParamEntry {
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
		for i := last; i >= firstParamEntry && i+paramCount > last; i-- {
			if got := p.Params[keyOf(i)]; i%97 != 0 && got != valueAt(i) {
				return fmt.Errorf("param %s is %.20q after entry %d: entry %d wrote %.20q", keyOf(i), got, last, i, valueAt(i))
			}
		}
		return nil
	})
}

// The power is cut at any moment, also during recovery, on a disk that keeps a random part of the unsynced
// data. The cases that drop syncs check that the test detects a missing sync.
func TestStore_RandomPowerCuts(t *testing.T) {
	if args := os.Getenv(childEnv); args != "" {
		var dir string
		var level int
		var a acked
		var seed uint64
		if _, err := fmt.Sscan(args, &dir, &level, &a.entries, &a.vote, &seed); err != nil {
			t.Fatal(err)
		}
		random := rand.New(rand.NewPCG(seed, 0))
		if seed == 0 {
			random = nil
		}
		t.Fatal(runStore(dir, level, a, random))
	}
	for name, c := range map[string]struct {
		level   int
		forgets string
	}{
		"first protocol level":              {level: fsm.FirstLevel},
		"current protocol level":            {level: fsm.Level},
		"without syncs of the stable store": {fsm.Level, "raft.db"},
		"without syncs of the log":          {fsm.Level, "*.wal"},
		"without syncs of the records":      {fsm.Level, "records.db"},
		"without syncs of the checkpoint":   {fsm.Level, "records.db.checkpoint"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // they mostly wait for their disks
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
	childEnv = "THESEUS_TEST_OUTAGE" // passes the parameters to the child process
	cuts     = 40
)

// outages repeatedly cuts the power of a store.
func outages(disk *lossyfs.Disk, dir, test string, level int, random *rand.Rand) (n int, err error) {
	test, _, _ = strings.Cut(test, "/")
	var a acked
	for n = range cuts {
		if err := disk.Mount(dir); err != nil {
			return n, err
		}
		// Every other process writes nothing, and only acknowledges what it recovered.
		steps, seed := 1, uint64(0)
		if n%2 == 0 {
			steps, seed = 1+random.IntN(300), random.Uint64()
		}
		cmd := exec.Command(os.Args[0], "-test.run=^"+test+"$")
		cmd.Env = append(os.Environ(), fmt.Sprint(childEnv, "=", dir, " ", level, " ", a.entries, " ", a.vote, " ", seed))
		stdout, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return n, err
		}
		lines := bufio.NewReader(stdout)
		for ; steps > 0 && err == nil; steps-- {
			err = a.readAck(lines)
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
		for a.readAck(lines) == nil { // later acknowledgements rely on syncs made before the cut
		}
		_ = cmd.Wait()
	}
	return n, nil
}

// readAck reads the child's next acknowledgement.
func (a *acked) readAck(lines *bufio.Reader) error {
	line, err := lines.ReadString('\n')
	var next acked
	if _, scan := fmt.Sscan(line, &next.entries, &next.vote); err != nil || scan != nil {
		rest, _ := io.ReadAll(lines)
		return fmt.Errorf("with %+v acknowledged: %s%s", *a, line, rest)
	}
	*a = next
	return nil
}
