package binary

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

// SyncFile flushes a file to disk, including its owner, mode and capabilities.
func SyncFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("sync an executable: %w", err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}

// CopyRunning copies the running binary with its attributes, even if its file was removed.
func CopyRunning(to string) error {
	want, err := RunningAttributes()
	if err != nil {
		return err
	}
	return CopyFile(SelfPath, to, want)
}

// CopyFile copies a file, applies want and syncs the copy. The destination must not exist.
func CopyFile(from, to string, want Attributes) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err := errors.Join(err, out.Close()); err != nil {
		return err
	}
	if err := want.Apply(context.Background(), to); err != nil {
		return err
	}
	return SyncFile(to)
}
