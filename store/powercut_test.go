package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/internal/testrig/powercut"
	"github.com/theseusd/theseus/store/fsm"
)

// acked is how much a store has answered for: what is on disk later must hold it.
type acked struct{ entries, vote uint64 }

// answers puts entries, a vote and an archive into a store, and writes down after each
// step what it has answered for.
func answers(dir, told string) error {
	s, err := Open(dir, Options{})
	if err != nil {
		return err
	}
	var a acked
	one := newArchive(2*fsm.ChunkSize+1, 1)
	batches := [][]*raft.Log{{commandAt(1, profile("a")), founded(fsm.Level), commandAt(3, one.announced())}, one.logs(4),
		{commandAt(7, profile("b"))}, {commandAt(8, profile("c"))}, {commandAt(9, dropped())}, {commandAt(10, profile("d"))}}
	for _, batch := range batches {
		a.vote++
		if err := s.Log().SetUint64([]byte("vote"), a.vote); err != nil {
			return err
		}
		if err := a.tell(told); err != nil {
			return err
		}
		if err := s.Log().StoreLogs(batch); err != nil {
			return err
		}
		a.entries = batch[len(batch)-1].Index
		if err := a.tell(told); err != nil {
			return err
		}
		for _, l := range batch {
			s.Apply([]Entry{{Index: l.Index, Term: l.Term, Data: l.Data}})
		}
	}
	return s.Close()
}

func (a acked) tell(path string) error {
	return os.WriteFile(path, fmt.Appendf(nil, "%d %d", a.entries, a.vote), 0o600)
}

func ackedIn(path string) (a acked, err error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return a, nil
	}
	_, err = fmt.Sscan(string(raw), &a.entries, &a.vote)
	return a, err
}

// underPowerCuts runs play in a program of its own, which makes a store in dir/data, and
// has check look at what each power cut leaves of that.
func underPowerCuts(t *testing.T, play func(dir string) error, check func(disk, dir string) error) {
	t.Helper()
	const at = "THESEUS_TEST_STORE"
	if dir := os.Getenv(at); dir != "" {
		if err := play(dir); err != nil {
			t.Fatal(err)
		}
		return
	}
	dir, cuts := t.TempDir(), 0
	data := filepath.Join(dir, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	err := powercut.Run([]string{os.Args[0], "-test.run=^" + t.Name() + "$"}, append(os.Environ(), at+"="+dir), data, func(d *powercut.Disk) error {
		cuts++
		disk := filepath.Join(dir, fmt.Sprint("disk", cuts))
		if err := d.CopyTo(disk); err != nil {
			return err
		}
		if err := check(disk, dir); err != nil {
			return fmt.Errorf("a power cut before sync %d: %w", cuts, err)
		}
		return os.RemoveAll(disk)
	})
	if err != nil || cuts < 10 {
		t.Errorf("%d power cuts: %v", cuts, err)
	}
}

// An acknowledgement rests on what was synced: files, their names, and the payload of a
// chunk before the entry that stands for it.
func TestAPowerCutTakesNothingThatWasAnsweredFor(t *testing.T) {
	play := func(dir string) error { return answers(filepath.Join(dir, "data"), filepath.Join(dir, "acked")) }
	underPowerCuts(t, play, func(disk, dir string) error {
		a, err := ackedIn(filepath.Join(dir, "acked"))
		if err == nil {
			err = a.heldIn(disk)
		}
		if err == nil {
			err = a.heldAfterAKill(dir)
		}
		if err != nil {
			return fmt.Errorf("with %+v answered for: %w", a, err)
		}
		return nil
	})
}

func TestAPowerCutWhileASnapshotIsInstalledLeavesTheOldRecordsOrTheNew(t *testing.T) {
	const before, after = 2, 9
	load := newArchive(fsm.ChunkSize+1, 1)
	installed := func(dir string) string { return filepath.Join(dir, "installed") }
	play := func(dir string) error {
		from, to := &member{t: t, dir: filepath.Join(dir, "from")}, &member{t: t, dir: filepath.Join(dir, "data")}
		from.reopen()
		to.reopen()
		to.accepted(commandAt(1, profile("old")), commandAt(before, profile("older")))
		from.accepted(append([]*raft.Log{commandAt(1, load.announced())}, load.logs(2)...)...)
		for i := from.Applied() + 1; i <= after; i++ {
			from.accepted(commandAt(i, profile(fmt.Sprint("new-", i))))
		}
		if err := errors.Join(to.install(from.taken()), os.WriteFile(installed(dir), nil, 0o600)); err != nil {
			return err
		}
		err := to.Log().SetUint64([]byte("rest"), 1) // the power is cut here too
		to.close()
		from.close()
		return err
	}
	underPowerCuts(t, play, func(disk, dir string) error {
		s, err := Open(disk, Options{})
		if err != nil {
			return err
		}
		defer s.Close()
		_, err = os.Stat(installed(dir))
		switch at := s.Applied(); {
		case err == nil && at != after:
			return fmt.Errorf("it was installed, and the records are at %d", at)
		case at == after:
			archive, err := s.Archive(load.Digest)
			if err == nil {
				err = archive.Close()
			}
			return err
		case at > before:
			return fmt.Errorf("the records are at %d", at)
		}
		return nil
	})
}

// heldAfterAKill looks at the files as they are, synced or not.
func (a acked) heldAfterAKill(dir string) error {
	killed := filepath.Join(dir, "killed")
	err := os.CopyFS(killed, os.DirFS(filepath.Join(dir, "data")))
	if err == nil {
		err = a.heldIn(killed)
	}
	if err != nil {
		return fmt.Errorf("after a kill: %w", err)
	}
	return os.RemoveAll(killed)
}

func (a acked) heldIn(dir string) error {
	s, err := Open(dir, Options{})
	if err != nil {
		return err
	}
	defer s.Close()
	last, _ := s.Log().LastIndex()
	if last < a.entries {
		return fmt.Errorf("the log ends at %d", last)
	}
	for i := uint64(1); i <= last; i++ {
		if err := s.Log().GetLog(i, new(raft.Log)); err != nil {
			return fmt.Errorf("log entry %d: %w", i, err)
		}
	}
	if _, err := s.Digest(); err != nil { // reads all records
		return err
	}
	vote, err := s.Log().GetUint64([]byte("vote"))
	if a.vote > 0 && (err != nil || vote < a.vote) {
		return fmt.Errorf("the vote is %d, %v", vote, err)
	}
	return nil
}
