package main

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

func TestKeepDataDir_RefusedWithoutState(t *testing.T) {
	dir := t.TempDir()
	lock, err := binary.LockDataDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	d := &daemon{conf: config.Config{DataDir: dir}, lockFile: lock, log: slog.New(slog.DiscardHandler)}
	if err := d.keepDataDir(); err == nil || !strings.Contains(err.Error(), "refusing to create or join a cluster") {
		t.Errorf("got %v", err)
	}
}

func TestAttemptedDataDir(t *testing.T) {
	for name, c := range map[string]struct {
		change func(dir string, r binary.Attempts) error
		kept   bool
	}{
		"open":    {func(string, binary.Attempts) error { return nil }, true},
		"closed":  {func(_ string, r binary.Attempts) error { return r.Close() }, false},
		"moved":   {func(dir string, _ binary.Attempts) error { return os.Rename(dir, dir+"-moved") }, false},
		"removed": {func(dir string, _ binary.Attempts) error { return datadir.NoteRemoved(dir, "n2") }, false},
		"running": {func(dir string, _ binary.Attempts) error {
			lock, err := binary.LockDataDir(dir)
			t.Cleanup(func() { lock.Close() })
			return err
		}, false},
	} {
		dir, records := t.TempDir(), binary.AttemptsBeside(filepath.Join(t.TempDir(), "theseusd"))
		errState := os.WriteFile(filepath.Join(dir, "raft.db"), nil, 0o600)
		errAttempt := records.Begin(binary.Attempt{V: binary.SidecarVersion, DataDir: dir})
		if err := errors.Join(errState, errAttempt); err != nil {
			t.Fatal(err)
		}
		if err := c.change(dir, records); err != nil {
			t.Fatal(err)
		}
		if got := attemptedDataDir(records); (got == dir) != c.kept {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
