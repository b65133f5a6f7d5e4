package binary

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// FileID identifies one version of a file. It omits the device number, which may change with a reboot.
type FileID struct {
	Inode   uint64 `json:"inode"`
	Size    int64  `json:"size"`
	Changed int64  `json:"changed"` // ctime in nanoseconds; changes with content, owner, mode and capabilities
}

// Identify returns the FileID of an open descriptor.
func Identify(fd int) (FileID, error) {
	var st unix.Stat_t
	err := unix.Fstat(fd, &st)
	return FileID{st.Ino, st.Size, st.Ctim.Nano()}, err
}

// Holds reports whether an open file has this id and unchanged content. A rename, which updates the ctime, is
// allowed. A running binary cannot change after this check, because the kernel forbids writes to it.
func (id FileID) Holds(fd int) (bool, error) {
	var st unix.Stat_t
	err := unix.Fstat(fd, &st)
	return err == nil && st.Ino == id.Inode && st.Size == id.Size && st.Mtim.Nano() <= id.Changed, err
}

// IdentifyPath returns the FileID of path without following a symlink, and whether it is a regular file.
func IdentifyPath(path string) (id FileID, regular bool, err error) {
	var st unix.Stat_t
	if err := unix.Lstat(path, &st); err != nil {
		return id, false, fmt.Errorf("inspect %s: %w", path, err)
	}
	return FileID{st.Ino, st.Size, st.Ctim.Nano()}, st.Mode&unix.S_IFMT == unix.S_IFREG, nil
}
