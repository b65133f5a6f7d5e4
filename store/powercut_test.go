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

// acked holds the last entry and vote that a store has acknowledged. Both must survive a crash.
type acked struct{ entries, vote uint64 }

// writeAndAck writes entries, votes and a package to a store, and records each acknowledgement in ackFile.
func writeAndAck(dir, ackFile string) error {
	s, err := Open(dir, Options{})
	if err != nil {
		return err
	}
	var a acked
	one := newArchive(2*fsm.ChunkSize+1, 1)
	batches := [][]*raft.Log{{commandAt(1, profile("a")), clusterInit(fsm.Level), commandAt(3, one.announceCommand())}, one.logs(4),
		{commandAt(7, profile("b"))}, {commandAt(8, profile("c"))}, {commandAt(9, dropCommand())}, {commandAt(10, profile("d"))}}
	for _, batch := range batches {
		a.vote++
		if err := s.Log().SetUint64([]byte("vote"), a.vote); err != nil {
			return err
		}
		if err := a.save(ackFile); err != nil {
			return err
		}
		if err := s.Log().StoreLogs(batch); err != nil {
			return err
		}
		a.entries = batch[len(batch)-1].Index
		if err := a.save(ackFile); err != nil {
			return err
		}
		for _, l := range batch {
			s.Apply([]Entry{{Index: l.Index, Term: l.Term, Data: l.Data}})
		}
	}
	return s.Close()
}

func (a acked) save(path string) error {
	return os.WriteFile(path, fmt.Appendf(nil, "%d %d", a.entries, a.vote), 0o600)
}

func loadAcked(path string) (a acked, err error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return a, nil
	}
	_, err = fmt.Sscan(string(raw), &a.entries, &a.vote)
	return a, err
}

// underPowerCuts runs play in a child process, which creates a store in dir/data. It calls check with the
// files that would survive each possible power cut.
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

// Before an acknowledgement, files and directory entries must be synced, and a chunk's payload before its log
// entry.
func TestPowerCut_KeepsAckedWrites(t *testing.T) {
	play := func(dir string) error { return writeAndAck(filepath.Join(dir, "data"), filepath.Join(dir, "acked")) }
	underPowerCuts(t, play, func(disk, dir string) error {
		a, err := loadAcked(filepath.Join(dir, "acked"))
		if err == nil {
			err = a.checkIn(disk)
		}
		if err == nil {
			err = a.checkAfterKill(dir)
		}
		if err != nil {
			return fmt.Errorf("with %+v acknowledged: %w", a, err)
		}
		return nil
	})
}

// The store has either the old or the new records.
func TestPowerCut_DuringInstall(t *testing.T) {
	const before, after = 2, 9
	load := newArchive(fsm.ChunkSize+1, 1)
	installed := func(dir string) string { return filepath.Join(dir, "installed") }
	play := func(dir string) error {
		from, to := &member{t: t, dir: filepath.Join(dir, "from")}, &member{t: t, dir: filepath.Join(dir, "data")}
		from.reopen()
		to.reopen()
		to.mustCommit(commandAt(1, profile("old")), commandAt(before, profile("older")))
		from.mustCommit(append([]*raft.Log{commandAt(1, load.announceCommand())}, load.logs(2)...)...)
		for i := from.Applied() + 1; i <= after; i++ {
			from.mustCommit(commandAt(i, profile(fmt.Sprint("new-", i))))
		}
		if err := errors.Join(to.install(from.exportSnapshot()), os.WriteFile(installed(dir), nil, 0o600)); err != nil {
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
			return fmt.Errorf("the snapshot was installed, but the records are at %d", at)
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

// checkAfterKill checks the current files, whether synced or not.
func (a acked) checkAfterKill(dir string) error {
	killed := filepath.Join(dir, "killed")
	err := os.CopyFS(killed, os.DirFS(filepath.Join(dir, "data")))
	if err == nil {
		err = a.checkIn(killed)
	}
	if err != nil {
		return fmt.Errorf("after a kill: %w", err)
	}
	return os.RemoveAll(killed)
}

func (a acked) checkIn(dir string) error {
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
