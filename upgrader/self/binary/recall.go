package binary

import (
	"errors"
	"fmt"
	"os"

	"github.com/theseusd/theseus/internal/os/durable"
)

// NotKeptError reports that the binary needed for a rollback is missing or has changed.
type NotKeptError struct {
	Path, Want, Got string // Got is "" if the file is missing
}

func (e *NotKeptError) Error() string {
	if e.Got == "" {
		return fmt.Sprintf("the previous executable was not kept: %s is missing", e.Path)
	}
	return fmt.Sprintf("the previous executable %s has digest %s, expected %s", e.Path, e.Got, e.Want)
}

// Kept returns the path of the binary with this image (sha256:<hex>) that was kept for a rollback, or a
// *NotKeptError. It hashes a file only after a change, so the daemon's loop may call it on every pass.
func (o *Own) Kept(image string) (path string, err error) {
	lost := &NotKeptError{Path: o.Previous(), Want: image}
	// Try both paths: after an abandoned rollback the old binary is at Next, and Previous is the running
	// one.
	for _, path := range []string{o.Next(image), o.Previous()} {
		got, err := o.digests.Of(path)
		switch {
		case errors.Is(err, os.ErrNotExist):
			continue
		case err != nil:
			return "", fmt.Errorf("read the previous executable: %w", err)
		case got == image:
			return path, nil
		}
		lost.Got = got
	}
	return "", lost
}

// Recall copies the kept binary with this image to Next, so that a rollback can take the same steps as an
// upgrade. It is idempotent.
func (o *Own) Recall(image string) error {
	next := o.Next(image)
	kept, err := o.Kept(image)
	if err != nil {
		return fmt.Errorf("revert: %w", err)
	}
	if kept == next {
		return nil
	}
	o.files.Lock()
	defer o.files.Unlock()
	if err := os.Remove(next); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("revert: %w", err)
	}
	want, err := AttributesOf(kept)
	if err == nil {
		// Copy instead of linking. A hard link's ctime would change with the original's, which would force
		// the file to be hashed again while this member is down.
		err = CopyFile(kept, next, want)
	}
	if err != nil {
		return fmt.Errorf("revert: install the previous executable: %w", err)
	}
	return durable.SyncDir(o.sidecars().Dir())
}

// Has reports whether a file exists at Next(image).
func (o *Own) Has(image string) bool {
	_, err := os.Lstat(o.Next(image))
	return err == nil
}
