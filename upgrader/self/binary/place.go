package binary

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// checkPID1 returns a finding if the process is the first of its PID namespace. Such a daemon cannot be
// reverted: when it dies, the kernel kills the watcher too.
func checkPID1(path string, pid int) []Finding {
	if pid != 1 {
		return nil
	}
	return []Finding{{"not PID 1", path,
		"this process is PID 1, as in a container: a new binary that fails could not be reverted from inside, and the container's image would still have the old one",
		"upgrade the image: one member at a time, the leader last, start a container with the new theseusd in place of the old one, on the same data directory; " +
			"when all members run it, run `theseus system upgrade` with the same archive (docs/manual-upgrade.md)"}}
}

// checkNotMountPoint returns an error if the file is a mount point, such as a single file bound into a
// container, which cannot be renamed over. Kernels before 5.8 do not report this; the rename fails later.
func checkNotMountPoint(path string) error {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_TYPE, &st); err != nil {
		return fmt.Errorf("check whether it is a mount point: %w", err)
	}
	if st.Attributes_mask&st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return errors.New("it is a mount point, such as a single file bind-mounted into a container, so a rename cannot replace it")
	}
	return nil
}

// checkAttributes returns an error if the installed file's owner, mode or capabilities differ from the
// running binary's, as after a package manager replaced it. The next binary would otherwise inherit the wrong
// attributes.
func (o *Own) checkAttributes() error {
	now, err := AttributesOf(o.Path)
	if err != nil {
		return err
	}
	runs, err := RunningAttributes()
	if err == nil && now != runs {
		err = fmt.Errorf("it was replaced after this process started: the file has %s, and the running binary %s", now, runs)
	}
	return err
}

// replaceable returns the findings that prevent replacing the CLI. own is the path of the daemon's binary.
func (c *CLI) replaceable(ctx context.Context, own string) []Finding {
	err := c.checkNotDaemon(own)
	if err == nil {
		err = c.checkRegularFile()
	}
	if err == nil {
		err = c.tryReplace(ctx)
	}
	if err != nil {
		return []Finding{{"CLI replaceable", c.at.Executable, err.Error(),
			permissionRemedy(err, "replace it there, or start the daemon with another --cli-path or none")}}
	}
	if f := Room(c.at.Dir(), spaceNeeded(c.at.Executable)); f != nil {
		return []Finding{*f}
	}
	return nil
}

// checkNotDaemon returns an error if the CLI is the daemon's binary.
func (c *CLI) checkNotDaemon(own string) error {
	cli, err := os.Stat(c.at.Executable)
	daemon, ownErr := os.Stat(own)
	if c.at.Executable == own || err == nil && ownErr == nil && os.SameFile(cli, daemon) {
		return errors.New("it is the daemon's own executable")
	}
	return nil
}

// checkRegularFile returns an error if the path exists and is a symlink, a mount point or not a regular file.
func (c *CLI) checkRegularFile() error {
	info, err := os.Lstat(c.at.Executable)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&os.ModeSymlink != 0:
		to, err := filepath.EvalSymlinks(c.at.Executable)
		if err != nil {
			return fmt.Errorf("it is a dangling symlink: %w", err)
		}
		return fmt.Errorf("it is a symlink: name the file itself, %s", to)
	case !info.Mode().IsRegular():
		return errors.New("it is not a regular file")
	}
	return checkNotMountPoint(c.at.Executable)
}

// tryReplace tests the steps of a replacement on a temporary file.
func (c *CLI) tryReplace(ctx context.Context) error {
	if _, err := os.Lstat(c.at.Executable); errors.Is(err, os.ErrNotExist) {
		tmp, err := c.at.Temp(nil)
		if err == nil {
			err = os.Remove(tmp)
		}
		return err
	}
	if err := writable(c.at.Executable); err != nil {
		return err
	}
	if err := tryReplace(c.at); err != nil {
		return err
	}
	return tryAttributes(ctx, c.at)
}
