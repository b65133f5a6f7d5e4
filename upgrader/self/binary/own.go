package binary

import (
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/theseusd/theseus/model"
)

// Own manages this member's binary: the file at Path and its sidecar files, named ".<base>.<kind>".
type Own struct {
	Path  string // absolute, symlinks resolved
	Image string // sha256:<hex> of the running image, which may differ from the file at Path

	CLI *CLI // the CLI installed with it, or nil

	// Supervised declares that a supervisor restarts the daemon whenever it exits, even if Supervised
	// cannot detect one.
	Supervised bool

	digests ImageCache // of Path and the sidecar files

	standby  *Standby   // for the next Arm, or nil
	arming   sync.Mutex // held while a watcher is started
	watchers []int      // PIDs; guarded by arming

	files sync.Mutex // held while sidecar files are created or removed
}

// Locate finds the binary that this process runs. The file may have been replaced or removed since; see
// Present.
func Locate() (*Own, error) {
	files, err := RunningSidecars()
	if err != nil {
		return nil, err
	}
	image, err := RunningImage()
	if err != nil {
		return nil, err
	}
	return &Own{Path: files.Executable, Image: image}, nil
}

// Arrived is a faster Locate for use after an exec, while clients are waiting. It skips hashing if the
// running file is the one that was hashed for the open attempt.
func Arrived() (*Own, error) {
	files, err := RunningSidecars()
	if err != nil {
		return nil, err
	}
	o := &Own{Path: files.Executable}
	a, open, err := o.Records().Attempt()
	if err != nil || !open || !runsFile(a.Next) {
		return Locate()
	}
	o.Image = a.NewImage
	return o, nil
}

// Succeeds is given the binary that this process ran before its exec. If the open attempt has kept that file
// unmodified, Succeeds caches the file's image, so that Kept need not hash it while the other members wait.
func (o *Own) Succeeds(before *os.File) {
	a, open, err := o.Records().Attempt()
	if err != nil || !open || o.Image != a.NewImage {
		return
	}
	id, err := Identify(int(before.Fd()))
	if err != nil || id.Inode == a.Next.Inode { // the new binary has restarted itself
		return
	}
	old := FileID{Inode: id.Inode, Size: id.Size, Changed: a.Next.Changed} // use the next binary's ctime as the bound: the old binary was running at that time, so it could not be written
	if unwritten, err := old.Holds(int(before.Fd())); err == nil && unwritten && runsFile(a.Next) {
		o.digests.Learn(id, a.OldImage)
	}
}

// runsFile reports whether this process runs the file that had this id before it was renamed.
func runsFile(next FileID) bool {
	f, err := os.Open(SelfPath)
	if err != nil {
		return false
	}
	defer f.Close()
	same, err := next.Holds(int(f.Fd()))
	return err == nil && same
}

func (o *Own) sidecars() Sidecars { return Sidecars{Executable: o.Path} }

// Records returns the on-disk records of attempts to replace the binary.
func (o *Own) Records() Attempts { return AttemptsBeside(o.Path) }

// Present returns an error if Path is no longer a regular file.
func (o *Own) Present() error {
	info, err := os.Lstat(o.Path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return model.Problemf(model.Refused,
			"this process runs %s, which was deleted: restore the executable", o.Path)
	case err != nil:
		return fmt.Errorf("inspect the installed binary: %w", err)
	case !info.Mode().IsRegular():
		return model.Problemf(model.Refused, "this process runs %s, and that path is no longer a regular file", o.Path)
	}
	return nil
}

// Previous returns the path of the previous binary.
func (o *Own) Previous() string { return o.sidecars().Previous() }

// Next returns the path at which Extract writes the binary with this image (sha256:<hex>).
func (o *Own) Next(image string) string { return o.sidecars().Next(image) }

// Sweep removes the sidecar files of earlier upgrades, except the paths in keep. Include Previous() while a
// rollback is possible. An open attempt's files and previous binary are always kept. Sweep is idempotent. It
// must not run concurrently with Arm; Extract and Prerequisites wait for it.
func (o *Own) Sweep(keep ...string) error {
	o.files.Lock()
	defer o.files.Unlock()
	patterns := []string{"next-*"}
	// During an attempt, the heartbeat and the watcher write temporary files at any time.
	if _, open, err := o.Records().Attempt(); err != nil || !open {
		patterns = append(patterns, "part-*", "previous", "verdict", "stopped", "ends")
	}
	if len(keep) == 0 {
		patterns = append(patterns, "beat", "tried")
	}
	var errs []error
	for _, pattern := range patterns {
		errs = append(errs, o.sidecars().Sweep(pattern, keep))
	}
	return errors.Join(errs...)
}
