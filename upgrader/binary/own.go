package binary

import (
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/binary/attempt"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/sidecar"
	"github.com/theseusd/theseus/upgrader/binary/watcher"
)

// Own is the executable of this member on disk. Its methods work on the file at
// Path and on the files beside it, which are named ".<base>.<what>".
type Own struct {
	Path  string // absolute, symlinks resolved
	Image string // sha256:<hex> of the image that runs, whatever lies at Path now

	CLI *CLI // that goes with it; nil: none

	// Supervised means that something else starts the daemon again whenever it
	// ends, even if Supervised, the function, cannot tell.
	Supervised bool

	seen digest.Cache // the images of Path and of what lies beside it

	standby *watcher.Standby // for the next Arm; nil: none

	files sync.Mutex // held while files come and go beside the executable
}

// Locate finds the executable that this process runs. The file may have been
// replaced or removed since: Present tells.
func Locate() (*Own, error) {
	files, err := sidecar.OfRunning()
	if err != nil {
		return nil, err
	}
	image, err := digest.Running()
	if err != nil {
		return nil, err
	}
	return &Own{Path: files.Executable, Image: image}, nil
}

// Arrived is Locate for an image that takes over a process whose clients wait: where it is the
// very file that was hashed for the open attempt, it is not read again.
func Arrived() (*Own, error) {
	files, err := sidecar.OfRunning()
	if err != nil {
		return nil, err
	}
	o := &Own{Path: files.Executable}
	a, open, err := o.Records().Attempt()
	if err != nil || !open || !runs(a.Next) {
		return Locate()
	}
	o.Image = a.NewImage
	return o, nil
}

// Succeeds is given the executable that this process ran before its exec. If the open attempt has
// replaced that file and kept it unwritten, Kept need not hash it while the other members wait.
func (o *Own) Succeeds(before *os.File) {
	a, open, err := o.Records().Attempt()
	if err != nil || !open || o.Image != a.NewImage {
		return
	}
	id, err := digest.Identify(int(before.Fd()))
	if err != nil || id.Inode == a.Next.Inode { // the new binary has restarted itself
		return
	}
	old := digest.FileID{Inode: id.Inode, Size: id.Size, Changed: a.Next.Changed} // it ran when the next one was hashed
	if unwritten, err := old.Holds(int(before.Fd())); err == nil && unwritten && runs(a.Next) {
		o.seen.Learn(id, a.OldImage)
	}
}

// runs reports whether this process runs the file that had this id before it was renamed.
func runs(next digest.FileID) bool {
	f, err := os.Open(digest.Self)
	if err != nil {
		return false
	}
	defer f.Close()
	same, err := next.Holds(int(f.Fd()))
	return err == nil && same
}

// beside are the files beside the executable.
func (o *Own) beside() sidecar.Files { return sidecar.Files{Executable: o.Path} }

// Records are what is written down of attempts at replacing the executable.
func (o *Own) Records() attempt.Records { return attempt.Beside(o.Path) }

// Present fails when no regular file is at the path any more.
func (o *Own) Present() error {
	info, err := os.Lstat(o.Path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return model.Problemf(model.Refused,
			"this process runs %s, which was deleted: restore the executable", o.Path)
	case err != nil:
		return fmt.Errorf("look at the own executable: %w", err)
	case !info.Mode().IsRegular():
		return model.Problemf(model.Refused, "this process runs %s, and what is there now is not a regular file", o.Path)
	}
	return nil
}

// Previous is the path of the previous executable.
func (o *Own) Previous() string { return o.beside().Previous() }

// Next is where Extract lays the executable with this image (sha256:<hex>).
func (o *Own) Next(image string) string { return o.beside().Next(image) }

// Sweep removes what earlier upgrades left beside the executable, but for the
// paths in keep; name Previous() there if it can still be reverted. While an attempt is
// open, its record and the previous executable stay in any case. May be called again, and
// not while Arm runs; Extract and Prerequisites wait for it.
func (o *Own) Sweep(keep ...string) error {
	o.files.Lock()
	defer o.files.Unlock()
	patterns := []string{"next-*", "part-*"}
	var spares []string
	if _, open, err := o.Records().Attempt(); err != nil || !open {
		patterns = append(patterns, "previous", "verdict", "stopped", "ends")
	} else {
		spares = o.Records().Spares()
	}
	if len(keep) == 0 {
		patterns = append(patterns, "beat", "tried")
	}
	var errs []error
	for _, pattern := range patterns {
		errs = append(errs, o.beside().Sweep(pattern, append(spares, keep...)))
	}
	return errors.Join(errs...)
}
