package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/cluster/pki"
)

// A crash between two moves leaves the files split across both directories. The next start must restore
// them.
func TestSetAside_RestoresAfterCrash(t *testing.T) {
	for moved := range len(memberFiles()) {
		dir, a := t.TempDir(), aside{To: "before-join-x"}
		must(t, os.Mkdir(filepath.Join(dir, a.To), 0o700))
		must(t, a.write(dir))
		for i, name := range memberFiles() {
			if name == joinFile {
				continue // an established member has no join file
			}
			in := dir
			if i < moved {
				in = filepath.Join(dir, a.To)
			}
			must(t, os.WriteFile(filepath.Join(in, name), nil, 0o600))
		}
		must(t, SetAside(dir, pki.Invitation{}, slog.New(slog.DiscardHandler)))
		left, err := os.ReadDir(dir)
		must(t, err)
		if len(left) != len(memberFiles())-1 {
			t.Errorf("crash after %d moves: the directory has %v", moved, left)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
