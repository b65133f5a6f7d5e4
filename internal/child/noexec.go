package child

import (
	"errors"

	"golang.org/x/sys/unix"
)

// ErrNoexec is the cause that the kernel reports only as "permission denied".
var ErrNoexec = errors.New("its file system is mounted with noexec")

// Noexec reports whether path is on a file system from which no program can be executed.
// It returns false for a path that cannot be inspected: executing that path reports why.
func Noexec(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && st.Flags&unix.ST_NOEXEC != 0
}
