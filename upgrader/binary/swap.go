package binary

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/upgrader/binary/attempt"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/fileattr"
)

// Swap renames the next executable over the own one, as the open attempt says.
// Call it when nothing else is left to do but Exec. If it fails, the old
// executable is at the path.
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
	err = o.beside().Locked(func() error {
		err := crash.Point("rename", func() error { return os.Rename(o.Next(a.NewImage), o.Path) })
		if err != nil {
			return err
		}
		return crash.Point("rename-sync", func() error { return durable.SyncDir(o.beside().Dir()) })
	})
	if err != nil {
		return errors.Join(fmt.Errorf("swap: %w", err), o.Restore())
	}
	return nil
}

// unchanged makes sure that the next executable is the file that was hashed; a
// file that was touched since is hashed again.
func (o *Own) unchanged(a attempt.Attempt) error {
	now, regular, err := digest.IdentifyPath(o.Next(a.NewImage))
	if err != nil || regular && now == a.Next {
		return err
	}
	_, err = o.prove(a.NewImage)
	return err
}

// Restore puts the kept executable back at the path and keeps it as Previous
// too, unless the disk is too full for that. One that is damaged or gone is replaced by the image that this process runs,
// if that is the same. May be called again.
func (o *Own) Restore() error {
	err := o.beside().Locked(func() error {
		if err := o.repair(); err != nil {
			return err
		}
		tmp := o.beside().Path("part-restore")
		if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		defer os.Remove(tmp) // it stays if the path is a name of the same file already
		from := tmp
		if err := o.again(tmp); errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
			from = o.Previous() // a rename over an existing name needs no space
		} else if err != nil {
			return err
		}
		if err := os.Rename(from, o.Path); err != nil {
			return err
		}
		return durable.SyncDir(o.beside().Dir())
	})
	if err != nil {
		return fmt.Errorf("restore the previous executable: %w", err)
	}
	return nil
}

// repair makes sure that Previous is the image that the open attempt began with.
func (o *Own) repair() error {
	a, open, err := o.Records().Attempt()
	if err != nil || !open {
		return err
	}
	kept, err := digest.Of(o.Previous())
	if err == nil && kept == a.OldImage {
		return nil
	}
	lost := &NotKeptError{Path: o.Previous(), Want: a.OldImage, Got: kept}
	if runs, err := digest.Running(); err != nil || runs != a.OldImage {
		return errors.Join(lost, err)
	}
	tmp := o.beside().Path("part-previous")
	if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	defer os.Remove(tmp)
	if err := fileattr.CopyRunning(tmp); err != nil {
		return errors.Join(lost, err)
	}
	return durable.Rename(tmp, o.Previous())
}

// again makes tmp the kept executable: by link, where that cannot be by copy.
func (o *Own) again(tmp string) error {
	if os.Link(o.Previous(), tmp) == nil {
		return nil
	}
	want, err := fileattr.Of(o.Previous())
	if err != nil {
		return err
	}
	return fileattr.Copy(o.Previous(), tmp, want)
}

// PutBack is the verdict: the open attempt's executable does not work. It restores
// the kept one and writes down why. Only old code may call it: the watcher,
// or the daemon whose Exec of the new one failed. May be called again.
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

// PutBack is Own.PutBack of the executable at path, for a watcher of it.
func PutBack(path, reason string) error { return (&Own{Path: path}).PutBack(reason) }

// Expelled fails when this process runs an executable that was restored within
// the open attempt: it was started too quickly, and must go. The daemon asks at
// its start, once it has the data directory.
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
