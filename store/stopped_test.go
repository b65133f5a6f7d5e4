package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// What only a later version reads is not mended by a disk that works.
func TestAStoreThatStoppedAtACommandIsNotRecoveredByItsDisk(t *testing.T) {
	s := newMember(t)
	s.Apply([]Entry{{Index: 1, Term: 1, Data: fsm.New("of.tomorrow", nil).Encode()}})
	if s.Fault() == nil {
		t.Fatal("the store goes on")
	}
	if s.DiskRecovered() == nil {
		t.Error("it calls itself mended")
	}
}

func TestAStoreWhoseDiskFailedIsRecoveredWhenItKeepsAgain(t *testing.T) {
	s := newMember(t)
	disk := s.applies([]Entry{{Index: 1, Term: 1, Data: fsm.New(fsm.OpProbe, fsm.Probe{}).Encode()}}) == nil
	s.stop(&StoppedError{Index: 1, Reason: "no space left on device", disk: disk})
	if err := s.DiskRecovered(); err != nil {
		t.Errorf("the disk works, and it says %v", err)
	}
	s.reopen()
	if err := s.Fault(); err != nil {
		t.Errorf("in its next life it says %v", err)
	}
}

// unsyncable has the records be in a file that loses what is written, and cannot be synced, while do runs.
func (s *member) unsyncable(do func()) {
	s.t.Helper()
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		s.t.Fatal(err)
	}
	defer null.Close()
	path := filepath.Join(s.dir, stateDir, s.live(), recordsFile)
	for own := range 1000 {
		flags, err := unix.FcntlInt(uintptr(own), unix.F_GETFL, 0)
		if name, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", own)); err != nil || name != path || flags&unix.O_ACCMODE != unix.O_RDWR {
			continue
		}
		kept, err := unix.Dup(own)
		if err == nil {
			err = unix.Dup3(int(null.Fd()), own, unix.O_CLOEXEC)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		do()
		if err := errors.Join(unix.Dup3(kept, own, unix.O_CLOEXEC), unix.Close(kept)); err != nil {
			s.t.Fatal(err)
		}
		return
	}
	s.t.Fatal("the records are not open")
}

func TestAStoreWhoseRecordsCouldNotBeSyncedGoesOnWithAllThatTheLogHas(t *testing.T) {
	s := newMember(t)
	large := fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "s", Uploader: strings.Repeat("x", 100<<10)}})
	s.accepted(configAt(1, "n1"), founded(fsm.Level))
	s.accepted(commandAt(3, large))
	s.accepted(commandAt(4, dropped())) // there is room in the file then, and it need not grow
	logs := []*raft.Log{commandAt(5, profile("a")), commandAt(6, newArchive(1, 1).announced())}
	s.accepted(logs[0])
	s.unsyncable(func() { s.commit(logs[1]) })
	stop, is := s.Fault().(*StoppedError)
	if !is || !strings.Contains(stop.Reason, "sync") || !strings.Contains(stop.Remedy(), "when its disk accepts writes again") {
		t.Fatalf("it goes on, or does not wait for its disk: %v", s.Fault())
	}
	if err := s.DiskRecovered(); err != nil {
		t.Errorf("the disk works, and it says %v", err)
	}
	s.reopen()
	if s.Applied() != 4 || s.Fault() != nil {
		t.Errorf("the records are at %d, %v", s.Applied(), s.Fault())
	}
	s.accepted(logs...)
	s.want(6, "a")
}

// No version reads what a damaged disk gives back.
func TestAStoreWhoseRecordsAreDamagedWaitsForAPersonAndNotForAnotherVersion(t *testing.T) {
	s := newMember(t)
	entries := []Entry{{Index: 1, Term: 1, Data: fsm.New(fsm.OpProbe, fsm.Probe{}).Encode()}}
	s.stopAt(entries, make([]fsm.Answer, 1), 0, fmt.Errorf("apply probe: %w", &boltfile.DamagedError{Path: "records.db"}))
	stop, is := s.Fault().(*StoppedError)
	if !is || !strings.Contains(stop.Reason, "--join") || strings.Contains(stop.Remedy(), "version") {
		t.Fatalf("%v; %s", s.Fault(), stop.Remedy())
	}
	if !s.AwaitsPerson() {
		t.Error("it looks for another version")
	}
}

func TestAStoreStopsWhenItReadsDamagedRecords(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	found, err := filepath.Glob(filepath.Join(dir, "state", "*", "records.db"))
	if err != nil || len(found) != 1 {
		t.Fatalf("%q, %v", found, err)
	}
	raw, err := os.OpenFile(found[0], os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	if _, err := raw.WriteAt(bytes.Repeat([]byte{0x5a}, 2*os.Getpagesize()), 0); err != nil {
		t.Fatal(err)
	}
	if err := s.View(func(*fsm.View) error { return nil }); err == nil || s.Fault() == nil || !s.AwaitsPerson() {
		t.Errorf("a read ends with %v, and the store with %v", err, s.Fault())
	}
}
