package consensus

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/theseusd/theseus/store/boltfile"
)

// writeError is a failed write to the Raft log. Its text includes a remedy.
type writeError struct {
	dir   string
	cause error
}

func (e *writeError) Error() string {
	if damaged := (*boltfile.DamagedError)(nil); errors.As(e.cause, &damaged) {
		return "cannot write to its log: " + damaged.Error()
	}
	return fmt.Sprintf("cannot write to its log in %s: %v: %s", e.dir, e.cause, remedy(e.cause))
}
func (e *writeError) Unwrap() error { return e.cause }

// remedy returns advice for a failed write.
func remedy(cause error) string {
	for _, row := range []struct {
		err  syscall.Errno
		todo string
	}{
		{syscall.ENOSPC, "free or add disk space; it then continues automatically"},
		{syscall.EDQUOT, "raise the disk quota, or free disk space; it then continues automatically"},
		{syscall.EROFS, "see the kernel log for why the file system is read-only, and remount it read-write; it then continues automatically"},
		{syscall.EFBIG, "raise the limit on file size (ulimit -f, LimitFSIZE= in the unit), and restart the member"},
		{syscall.EMFILE, "raise the limit on open files (ulimit -n, LimitNOFILE= in the unit), and restart the member"},
		{syscall.ENFILE, "raise the machine's limit on open files (sysctl fs.file-max); it then continues automatically"},
	} {
		if errors.Is(cause, row.err) {
			return row.todo
		}
	}
	return "check the disk and the kernel log"
}
