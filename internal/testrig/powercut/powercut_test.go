package powercut

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// writer is the traced program.
func writer(dir string) error {
	name := func(s string) string { return filepath.Join(dir, s) }
	file, err := os.Create(name("file"))
	if err != nil {
		return err
	}
	defer file.Close()
	at, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer at.Close()
	_, err = file.WriteString("1")
	err = errors.Join(err, at.Sync(), file.Sync())
	_, wrote := file.WriteString("2")
	return errors.Join(err, wrote, os.Rename(name("file"), name("renamed")), file.Sync(), os.Mkdir(name("dir"), 0o700), at.Sync(),
		os.Remove(name("renamed")), os.Remove(name("before")))
}

func TestRun_KeepsOnlySyncedData(t *testing.T) {
	const at = "THESEUS_TEST_WRITER"
	if dir := os.Getenv(at); dir != "" {
		if err := writer(dir); err != nil {
			t.Fatal(err)
		}
		return
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "before"), []byte("0"), 0o600); err != nil {
		t.Fatal(err)
	}
	var left []string
	err := Run([]string{os.Args[0], "-test.run=^" + t.Name() + "$"}, append(os.Environ(), at+"="+dir), dir, func(d *Disk) error {
		disk := filepath.Join(t.TempDir(), "disk")
		if err := d.CopyTo(disk); err != nil {
			return err
		}
		entries, err := os.ReadDir(disk)
		var all []string
		for _, e := range entries {
			raw, _ := os.ReadFile(filepath.Join(disk, e.Name()))
			all = append(all, e.Name()+"="+string(raw))
		}
		left = append(left, strings.Join(all, " "))
		return err
	})
	want := []string{"before=0", "before=0 file=", "before=0 file=1", "before=0 file=12", "before=0 dir= renamed=12"}
	if diff := cmp.Diff(want, left); diff != "" || err != nil {
		t.Errorf("%v, %s", err, diff)
	}
}
