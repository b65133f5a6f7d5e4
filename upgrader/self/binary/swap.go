package binary

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/testrig/crash"
)

// Swap renames the open attempt's next binary over the installed one. Call it immediately before Exec. If it
// fails, the old binary is installed.
func (o *Own) Swap() error {
	a, open, err := o.Records().Attempt()
	if err != nil {
		return fmt.Errorf("swap: %w", err)
	}
	if !open {
		return errors.New("swap: no attempt is open")
	}
	if err := o.unchanged(a); err != nil {
		return fmt.Errorf("swap: %w", err)
	}
	err = o.sidecars().Locked(func() error {
		err := crash.Point("rename", func() error { return os.Rename(o.Next(a.NewImage), o.Path) })
		if err != nil {
			return err
		}
		return crash.Point("rename-sync", func() error { return durable.SyncDir(o.sidecars().Dir()) })
	})
	if err != nil {
		return errors.Join(fmt.Errorf("swap: %w", err), o.Restore())
	}
	return nil
}

// unchanged returns an error unless the next binary is still the file that was hashed. If the file was
// touched, it is hashed again.
func (o *Own) unchanged(a Attempt) error {
	now, regular, err := IdentifyPath(o.Next(a.NewImage))
	if err != nil || regular && now == a.Next {
		return err
	}
	_, err = o.verifyNext(a.NewImage)
	return err
}

// Restore reinstalls the previous binary, and also keeps it as Previous unless the disk is too full. If
// Previous is damaged or missing and this process runs the old image, Restore copies that instead. It is
// idempotent.
func (o *Own) Restore() error {
	err := o.sidecars().Locked(func() error {
		if err := o.repair(); err != nil {
			return err
		}
		tmp := o.sidecars().Path("part-restore")
		if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		defer os.Remove(tmp) // rename leaves it if both names link to the same file
		from := tmp
		if err := o.linkOrCopyPrevious(tmp); errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
			from = o.Previous() // a rename over an existing name needs no space
		} else if err != nil {
			return err
		}
		if err := os.Rename(from, o.Path); err != nil {
			return err
		}
		return durable.SyncDir(o.sidecars().Dir())
	})
	if err != nil {
		return fmt.Errorf("restore the previous executable: %w", err)
	}
	return nil
}

// repair ensures that Previous has the open attempt's old image.
func (o *Own) repair() error {
	a, open, err := o.Records().Attempt()
	if err != nil || !open {
		return err
	}
	kept, err := ImageOf(o.Previous())
	if err == nil && kept == a.OldImage {
		return nil
	}
	lost := &NotKeptError{Path: o.Previous(), Want: a.OldImage, Got: kept}
	if runs, err := RunningImage(); err != nil || runs != a.OldImage {
		return errors.Join(lost, err)
	}
	tmp := o.sidecars().Path("part-previous")
	if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	defer os.Remove(tmp)
	if err := CopyRunning(tmp); err != nil {
		return errors.Join(lost, err)
	}
	return durable.Rename(tmp, o.Previous())
}

// linkOrCopyPrevious creates tmp as a hard link to Previous, or else as a copy.
func (o *Own) linkOrCopyPrevious(tmp string) error {
	if os.Link(o.Previous(), tmp) == nil {
		return nil
	}
	want, err := AttributesOf(o.Previous())
	if err != nil {
		return err
	}
	return CopyFile(o.Previous(), tmp, want)
}

// PutBack restores the previous binary and records the reason as the open attempt's verdict. Only old code
// may call it: the watcher, or the daemon whose Exec of the new binary failed. It is idempotent.
func (o *Own) PutBack(reason string) error {
	a, open, err := o.Records().Attempt()
	if err != nil {
		return fmt.Errorf("restore the previous binary: %w", err)
	}
	if !open {
		return errors.New("restore the previous binary: no attempt is open")
	}
	if err := o.Restore(); err != nil {
		return err
	}
	return o.Records().PutBack(a, reason)
}

// PutBack calls Own.PutBack for the binary at path. The watcher uses it.
func PutBack(path, reason string) error { return (&Own{Path: path}).PutBack(reason) }

// Expelled returns an error if this process runs a binary that the open attempt has already reverted; the
// process must then exit. This happens if it started just before the restore. The daemon calls Expelled at
// startup, after locking the data directory.
func (o *Own) Expelled() error {
	a, open, err := o.Records().Attempt()
	if err != nil || !open || o.Image != a.NewImage {
		return err
	}
	v, err := o.Records().VerdictOn(a)
	if err != nil || !v.PutBack {
		return err
	}
	return fmt.Errorf("this executable was replaced by the previous one (%s): start the one at %s", v.Reason, o.Path)
}
