package journal

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

func TestWrite_FullDisk(t *testing.T) {
	needs.Root(t)
	d := Dir(t.TempDir())
	if err := syscall.Mount("tmpfs", string(d), "tmpfs", 0, "size=3m"); err != nil {
		t.Fatal(err)
	}
	defer syscall.Unmount(string(d), syscall.MNT_DETACH)
	if err := d.KeepSpares(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(string(d)+"/log", make([]byte, 3<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal("the disk is not full:", err)
	}
	for i := range 3 * spares {
		if err := Write(d.HostPath(), Host{Key: fmt.Sprint(i)}); err != nil {
			t.Fatal(err)
		}
		if j, err := d.ReadHost(); err != nil || j.Key != fmt.Sprint(i) {
			t.Fatalf("write %d reads as %q: %v", i, j.Key, err)
		}
	}
}
