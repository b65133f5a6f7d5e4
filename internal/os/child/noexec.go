package child

import (
	"errors"

	"golang.org/x/sys/unix"
)

// ErrNoexec means that a program is on a noexec mount. The kernel reports that only as "permission denied".
var ErrNoexec = errors.New("its file system is mounted with noexec")

// Noexec reports whether path is on a file system from which no program can be executed. It returns false if
// the path cannot be inspected, since an attempt to execute it will report that error.
func Noexec(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && st.Flags&unix.ST_NOEXEC != 0
}
