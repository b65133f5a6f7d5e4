package binary

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

// The wait for the lock needs a timeout: any user who can read the directory can lock it, and a member is out
// of service during a swap.
func TestLocked_TimesOut(t *testing.T) {
	files := Sidecars{Executable: filepath.Join(t.TempDir(), "theseusd")}
	other, err := os.Open(files.Dir())
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := unix.Flock(int(other.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		err := files.Locked(func() error {
			t.Error("the callback ran without the lock")
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), files.Dir()+": another process has held it for 30s") {
			t.Errorf("got %v", err)
		}
	})
}
