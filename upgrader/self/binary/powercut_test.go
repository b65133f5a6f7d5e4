package binary

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/powercut"
)

// swapDirEnv names the directory in which the child process runs the steps of a swap.
const swapDirEnv = "THESEUS_TEST_SWAPS"

var swaps = []struct {
	name string
	do   func(o *Own, next string) error
	at   string // content of the installed binary after the step
	has  []string
}{
	{"extract", func(o *Own, next string) error {
		_, err := o.Extract(context.Background(), strings.NewReader("new"), next)
		return err
	}, "old", []string{"next"}},
	{"arm", func(o *Own, next string) error { // without a watcher
		a, err := o.attempt(Plan{Upgrade: "u", Attempt: 1, DataDir: "/", Image: next, Deadline: time.Hour})
		return errors.Join(err, o.keepPrevious(), o.Records().Begin(a))
	}, "old", []string{"next", "attempt", "previous"}},
	{"swap", func(o *Own, _ string) error { return o.Swap() }, "new", []string{"attempt", "previous"}},
	{"restore", func(o *Own, _ string) error { return o.Restore() }, "old", []string{"attempt", "previous"}},
}

func playSwaps(dir string) error {
	o := &Own{Path: filepath.Join(dir, "bin", "theseusd")}
	var err error
	if o.Image, err = ImageOf(o.Path); err != nil {
		return err
	}
	next, err := ImageOf(filepath.Join(dir, "next"))
	if err != nil {
		return err
	}
	for i, s := range swaps {
		if err := s.do(o, next); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, "done"), []byte{byte(i + 1)}, 0o600); err != nil {
			return err
		}
		// This sync gives the test one power cut between two steps.
		if err := SyncFile(filepath.Join(dir, "bin", "other")); err != nil {
			return err
		}
	}
	return nil
}

// Each step is durable once it returns, and a complete binary is installed at every moment.
func TestSwap_PowerCut(t *testing.T) {
	dir := t.TempDir()
	bin := filepath.Join(dir, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"next": "new", "bin/theseusd": "old", "bin/other": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	checked, last := 0, 0
	err := powercut.Run([]string{os.Args[0]}, append(os.Environ(), swapDirEnv+"="+dir), bin, func(d *powercut.Disk) error {
		disk := t.TempDir()
		if err := d.CopyTo(disk); err != nil {
			return err
		}
		at, err := os.ReadFile(filepath.Join(disk, "theseusd"))
		if string(at) != "old" && string(at) != "new" {
			t.Errorf("the installed binary is %q, %v", at, err)
		}
		done, err := os.ReadFile(filepath.Join(dir, "done"))
		if err != nil || int(done[0]) == last {
			return nil // a step is under way
		}
		last = int(done[0])
		checked++
		s := swaps[last-1]
		if string(at) != s.at {
			t.Errorf("after %s the installed binary is %q", s.name, at)
		}
		wantSidecars(t, disk, filepath.Join(dir, "next"), s.name, s.has)
		return nil
	})
	if err != nil || checked != len(swaps) {
		t.Errorf("%d of %d steps: %v", checked, len(swaps), err)
	}
}

func wantSidecars(t *testing.T, disk, next, after string, has []string) {
	t.Helper()
	o := &Own{Path: filepath.Join(disk, "theseusd")}
	for _, what := range has {
		var err error
		switch what {
		case "next":
			_, err = os.Stat(o.Next(image(t, next)))
		case "previous":
			var raw []byte
			if raw, err = os.ReadFile(o.Previous()); string(raw) != "old" {
				err = fmt.Errorf("it is %q, %w", raw, err)
			}
		case "attempt":
			_, open, failed := o.Records().Attempt()
			if err = failed; !open {
				err = errors.Join(err, errors.New("none is open"))
			}
		}
		if err != nil {
			t.Errorf("after %s, %s: %v", after, what, err)
		}
	}
}
