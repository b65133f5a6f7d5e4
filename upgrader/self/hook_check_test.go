package self

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

func TestCheck_Noexec(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOEXEC, ""); err != nil {
		t.Fatalf("this test needs root and mount: %v", err)
	}
	defer unix.Unmount(dir, unix.MNT_DETACH)
	path := filepath.Join(dir, "drain")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	found := HookPaths{Drain: path}.Check()
	if len(found) != 1 || !strings.Contains(found[0].What, "mounted with noexec") || !strings.Contains(found[0].Remedy, "remount") {
		t.Errorf("findings: %+v", found)
	}
}
