package binary

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/theseusd/theseus/internal/os/durable"
)

// Seed installs a copy of the running binary at path for a new member. It does nothing if a member has
// already run the file at path. Only upgrades may replace such a file, because a package manager's version
// may be older than the cluster's, or newer than the cluster accepts.
func Seed(path string) error {
	at, err := resolved(path)
	if err != nil {
		return fmt.Errorf("install the executable of a member: %w", err)
	}
	files := Sidecars{Executable: at}
	err = files.Locked(func() error {
		due, err := needsSeed(files)
		if err != nil || !due {
			return err
		}
		return durable.Write(at, 0o755, copySelf)
	})
	if err != nil {
		return fmt.Errorf("install the executable of a member as %s: %w", at, err)
	}
	return nil
}

// needsSeed reports whether the binary is missing, or is unclaimed and differs from the running one.
func needsSeed(files Sidecars) (bool, error) {
	_, err := os.Stat(files.Executable)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	_, err = os.Lstat(files.Path("owner")) // only its existence matters
	if !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	there, err := ImageOf(files.Executable)
	if err != nil {
		return false, err
	}
	own, err := RunningImage()
	return own != there, err
}

func copySelf(w io.Writer) error {
	self, err := os.Open(SelfPath)
	if err != nil {
		return err
	}
	defer self.Close()
	_, err = io.Copy(w, self)
	return err
}
