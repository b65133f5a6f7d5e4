package binary

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/child"
)

// healable tests the system features that the watcher and `heal` need, and reports those that do not work.
func (o *Own) healable() (found []Finding) {
	dir := o.sidecars().Dir()
	if child.Noexec(dir) {
		found = append(found, Finding{"binary executable", dir, child.ErrNoexec.Error(),
			"remount it with exec, or move the binary to another file system"})
	} else if err := unix.Faccessat(unix.AT_FDCWD, o.Path, unix.X_OK, unix.AT_EACCESS); errors.Is(err, unix.EACCES) {
		found = append(found, Finding{"binary executable", o.Path, "this process may not execute it any more", permissionRemedy(err, "execute it (chmod u+x)")})
	}
	if err := tryPidfd(); err != nil {
		found = append(found, Finding{"watcher possible", o.Path, "a watcher could not monitor the new binary: " + err.Error(),
			"use a kernel that has that system call, such as Linux 5.3, and allow it in the seccomp profile " +
				"(systemd: SystemCallFilter=pidfd_open pidfd_send_signal); or upgrade by hand (docs/manual-upgrade.md)"})
	}
	if _, err := BootID(); err != nil {
		found = append(found, Finding{"watcher possible", o.Path, err.Error(),
			"make /proc/sys/kernel/random/boot_id readable for this member (systemd: no ProcSubset=pid)"})
	}
	if err := tryLocks(dir, o.Path); err != nil {
		found = append(found, Finding{"directory lockable", dir, err.Error(),
			"let this member read the directory, and keep the binary on a local file system"})
	}
	return append(found, o.aliasFindings()...)
}

// tryPidfd makes the system calls by which the watcher follows and kills a daemon.
func tryPidfd() error {
	fd, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return fmt.Errorf("pidfd_open: %w", err)
	}
	defer unix.Close(fd)
	if err := unix.PidfdSendSignal(fd, 0, nil, 0); err != nil {
		return fmt.Errorf("pidfd_send_signal: %w", err)
	}
	return nil
}

// tryLocks takes an exclusive lock through a read-only descriptor, as the swap does on the
// directory and the watcher on the attempt record. NFS refuses that.
func tryLocks(paths ...string) error {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		err = Flock(f, unix.LOCK_EX|unix.LOCK_NB)
		f.Close()
		if err != nil && !errors.Is(err, unix.EWOULDBLOCK) {
			return fmt.Errorf("flock %s: %w", path, err)
		}
	}
	return nil
}
