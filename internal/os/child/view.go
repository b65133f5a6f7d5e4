package child

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// View is a list of directories that a command sees with other contents than the host. The command gets a mount
// namespace of its own, which receives the host's mounts and passes none back.
type View []Cover

// Cover is a file system in memory that hides an existing directory.
type Cover struct {
	Dir   string
	Owner Owner
	Mode  fs.FileMode

	Keep  []string          // subdirectories of Dir that stay visible
	Links map[string]string // symbolic links by name

	// Secrets are files by their path below Dir. Only Reader can read them, and they are never swapped out.
	Secrets map[string][]byte
	Reader  Owner
}

// Owner is a user and a group. The zero value is root.
type Owner struct{ UID, GID int }

// CheckView returns an error if this process cannot give a command a View, as without root.
func CheckView() error {
	done := make(chan error)
	go onOwnThread(func() { done <- leaveHostMounts() })
	return <-done
}

// Do calls f with the files as a command would see them. Goroutines that f starts see those of the host.
func (v View) Do(f func() error) error {
	if len(v) == 0 {
		return f()
	}
	done := make(chan error)
	go onOwnThread(func() {
		err := v.enter()
		if err == nil {
			err = f()
		}
		done <- err
	})
	return <-done
}

// enter applies the view to the calling thread, which must never run another goroutine.
func (v View) enter() error {
	if len(v) == 0 {
		return nil
	}
	if err := leaveHostMounts(); err != nil {
		return err
	}
	defer unix.Umask(unix.Umask(0)) // the namespace has given this thread a umask and a working directory of its own
	for _, c := range v {
		if err := c.mount(); err != nil {
			return fmt.Errorf("mount a private directory over %s: %w", c.Dir, err)
		}
	}
	return os.Chdir("/")
}

func leaveHostMounts() error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("make a mount namespace: %w", err)
	}
	// systemd shares the host's mounts, so a copy would pass each new mount back.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("detach a mount namespace from the host: %w", err)
	}
	return nil
}

func (c Cover) mount() error {
	// The working directory stays the hidden one, so relative names lead to the entries to keep.
	if err := unix.Chdir(c.Dir); err != nil {
		return err
	}
	kind := "tmpfs"
	if len(c.Secrets) > 0 {
		kind = "ramfs"
	}
	if err := unix.Mount("theseus", c.Dir, kind, unix.MS_NOSUID|unix.MS_NODEV, "mode=0700"); err != nil {
		return err
	}
	for _, name := range c.Keep {
		if err := os.Mkdir(filepath.Join(c.Dir, name), 0o755); err != nil {
			return err
		}
		err := unix.Mount(name, filepath.Join(c.Dir, name), "", unix.MS_BIND|unix.MS_REC, "")
		if errors.Is(err, unix.ENOENT) { // it was deleted since it was listed, as an old tree may be
			err = os.Remove(filepath.Join(c.Dir, name))
		}
		if err != nil {
			return fmt.Errorf("keep %s: %w", name, err)
		}
	}
	for name, target := range c.Links {
		if err := os.Symlink(target, filepath.Join(c.Dir, name)); err != nil {
			return err
		}
	}
	for name, content := range c.Secrets {
		if err := c.writeSecret(filepath.Join(c.Dir, name), content); err != nil {
			return err
		}
	}
	if err := os.Chown(c.Dir, c.Owner.UID, c.Owner.GID); err != nil {
		return err
	}
	return os.Chmod(c.Dir, c.Mode)
}

func (c Cover) writeSecret(file string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(file, content, 0o400); err != nil {
		return err
	}
	return os.Chown(file, c.Reader.UID, c.Reader.GID)
}
