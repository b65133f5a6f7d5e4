package binary

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/model"
)

// ownership is the record, stored beside the binary, of the member that uses it.
type ownership struct {
	V       int    `json:"v"`
	DataDir string `json:"data-dir"`
}

// Claim records that the binary belongs to the member with this data directory. It fails if a running daemon
// with another data directory has claimed it, because a swap would replace that member's binary too. It is
// idempotent.
func (o *Own) Claim(dataDir string) error {
	mine, err := resolved(dataDir)
	if err != nil {
		return fmt.Errorf("claim the executable: %w", err)
	}
	var there ownership
	found, err := o.sidecars().Read("owner", &there)
	if there.DataDir = Unescape(there.DataDir); err != nil || found && there.DataDir == mine {
		return err
	}
	if found {
		pid, held, err := LockHolder(there.DataDir)
		if err != nil {
			return fmt.Errorf("check whether the member with data directory %s, which has claimed %s, is running (remove %s if that member does not exist any more): %w",
				there.DataDir, o.Path, o.sidecars().Path("owner"), err)
		}
		if held {
			return model.Problemf(model.Refused, "the member with data directory %s, process %d, runs the same executable", there.DataDir, pid)
		}
	}
	return o.sidecars().Write("owner", ownership{SidecarVersion, Escape(mine)})
}

// ClaimedFor reports whether the running binary belongs to the member with this data directory, which need
// not exist. It also returns the path of the ownership record.
func ClaimedFor(dataDir string) (claimed bool, file string, err error) {
	mine, err := resolved(dataDir)
	if err != nil {
		return false, "", err
	}
	claimant, file, err := Claimant()
	return claimant == mine, file, err
}

// Claimant returns the data directory of the member that the running binary belongs to, or "". It also returns
// the path of the ownership record.
func Claimant() (dataDir, file string, err error) {
	files, err := RunningSidecars()
	if err != nil {
		return "", "", err
	}
	var there ownership
	if _, err := files.Read("owner", &there); err != nil {
		return "", files.Path("owner"), err
	}
	return Unescape(there.DataDir), files.Path("owner"), nil
}

// resolved returns path made absolute, with the symlinks in its existing part resolved.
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
