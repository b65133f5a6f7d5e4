package binary

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/binary/filelock"
	"github.com/theseusd/theseus/upgrader/binary/sidecar"
)

// ownership is what lies beside the executable for another member to find.
type ownership struct {
	V       int    `json:"v"`
	DataDir string `json:"data-dir"`
}

// Claim notes beside the executable whose it is. It fails if a daemon runs with
// another data directory that has claimed it: replacing the executable would replace
// it under that member too. May be called again.
func (o *Own) Claim(dataDir string) error {
	mine, err := resolved(dataDir)
	if err != nil {
		return fmt.Errorf("claim the executable: %w", err)
	}
	var there ownership
	found, err := o.beside().Read("owner", &there)
	if there.DataDir = sidecar.Unescape(there.DataDir); err != nil || found && there.DataDir == mine {
		return err
	}
	if found {
		pid, held, err := filelock.Holder(there.DataDir)
		if err != nil {
			return fmt.Errorf("check whether the member with data directory %s runs, which has claimed %s (remove %s if that member does not exist any more): %w",
				there.DataDir, o.Path, o.beside().Path("owner"), err)
		}
		if held {
			return model.Problemf(model.Refused, "the member with data directory %s, process %d, runs the same executable", there.DataDir, pid)
		}
	}
	return o.beside().Write("owner", ownership{sidecar.Version, sidecar.Escape(mine)})
}

// ClaimedFor reports whether the executable of this process belongs to the member with
// this data directory, which need not exist, and the file that says so.
func ClaimedFor(dataDir string) (claimed bool, file string, err error) {
	files, err := sidecar.OfRunning()
	if err != nil {
		return false, "", err
	}
	mine, err := resolved(dataDir)
	if err != nil {
		return false, "", err
	}
	var there ownership
	found, err := files.Read("owner", &there)
	return found && sidecar.Unescape(there.DataDir) == mine, files.Path("owner"), err
}

// resolved is a path without symlinks, as far as it exists.
func resolved(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	real, err := filepath.EvalSymlinks(path)
	if !errors.Is(err, os.ErrNotExist) || filepath.Dir(path) == path {
		return real, err
	}
	above, err := resolved(filepath.Dir(path))
	return filepath.Join(above, filepath.Base(path)), err
}
