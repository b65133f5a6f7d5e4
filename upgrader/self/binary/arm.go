package binary

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/testrig/crash"
)

// Plan holds the parameters of one attempt to run the next binary.
type Plan struct {
	Upgrade  string
	Member   string
	Attempt  int
	DataDir  string        // its lock identifies the daemon's process
	Image    string        // sha256:<hex>; must be extracted already
	Deadline time.Duration // of the member's turn
	Start    Invocation    // how the watcher starts the daemon again
}

// Arm prepares for Swap while the daemon is still serving. It hashes the next binary if the file changed
// since the trial run, keeps the running one as Previous, records the attempt and starts the watcher. From
// then until Close, the watcher restarts the daemon if it dies. Any earlier attempt is superseded. Arm is
// idempotent; if it fails, nothing is armed.
func (o *Own) Arm(p Plan) error {
	o.arming.Lock()
	defer o.arming.Unlock()
	a, err := o.attempt(p)
	if err != nil {
		return fmt.Errorf("prepare the upgrade attempt: %w", err)
	}
	if err := crash.Point("prepare-link", o.keepPrevious); err != nil {
		return fmt.Errorf("prepare the upgrade attempt: keep the running executable: %w", err)
	}
	if err := o.makeAlias(); err != nil {
		return fmt.Errorf("prepare the upgrade attempt: link the previous binary beside the symlink that the supervisor starts: %w", err)
	}
	err = crash.Point("prepare-attempt", func() error { return o.Records().Begin(a) })
	if err == nil {
		err = crash.Point("prepare-watcher", func() error { return o.watch(a) })
	}
	if err != nil {
		return errors.Join(fmt.Errorf("prepare the upgrade attempt: %w", err), o.Records().Close())
	}
	return nil
}

// Near starts a standby watcher if near is true, and stops it otherwise. A standby only makes the next Arm
// faster. Near must not be called concurrently with Arm.
func (o *Own) Near(near bool, start Invocation) {
	if near && o.standby == nil {
		o.standby = StandBy(o.Path, o.watcherSockets(start))
	} else if !near && o.standby != nil {
		o.standby.End()
		o.standby = nil
	}
}

// watch makes a watcher monitor this process for the open attempt.
func (o *Own) watch(a Attempt) error {
	if ready := o.standby; ready != nil {
		o.standby = nil
		if ready.Follow() == nil {
			return nil
		}
	} // the standby failed; a new watcher will report the cause
	return StartWatcher(o.Path, SelfPath, o.watcherSockets(a.Start))
}

// supervised reports whether a supervisor restarts the daemon when it dies.
func (o *Own) supervised() bool { return o.Supervised || Supervised() }

// watcherSockets returns the sockets that the watcher keeps open: none under a supervisor, where the
// restarted daemon opens its own.
func (o *Own) watcherSockets(start Invocation) map[string]syscall.Conn {
	if o.supervised() {
		return nil
	}
	return start.Open
}

func (o *Own) attempt(p Plan) (Attempt, error) {
	next, err := o.verifyNext(p.Image)
	if err != nil {
		return Attempt{}, err
	}
	boot, err := BootID()
	if err != nil {
		return Attempt{}, err
	}
	dataDir, err := filepath.Abs(p.DataDir)
	if err == nil && p.DataDir == "" {
		err = errors.New("the upgrade attempt has no data directory")
	}
	return Attempt{
		V: SidecarVersion, Upgrade: p.Upgrade, Member: p.Member, Number: p.Attempt,
		DataDir: dataDir, Binary: o.Path, OldImage: o.Image, NewImage: p.Image, Next: next,
		Deadline: p.Deadline.String(), Start: p.Start, Supervised: o.supervised(), Kernel: boot,
		Started: time.Now().UTC().Format(time.RFC3339),
	}, err
}

// verifyNext hashes the next binary, and returns an error unless it has the expected image and the installed
// binary's owner, mode and capabilities.
func (o *Own) verifyNext(image string) (FileID, error) {
	next := o.Next(image)
	fd, err := unix.Open(next, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return FileID{}, fmt.Errorf("open the next executable %s: %w", next, err)
	}
	f := os.NewFile(uintptr(fd), next)
	defer f.Close()
	before, err := Identify(fd)
	if err != nil {
		return before, fmt.Errorf("read the next executable: %w", err)
	}
	got, err := o.digests.OfFile(f)
	if err == nil && got != image {
		err = fmt.Errorf("%s has digest %s, expected %s", next, got, image)
	}
	if err != nil {
		return before, err
	}
	if err := o.compareAttributes(next); err != nil {
		return before, err
	}
	after, err := Identify(fd)
	if err == nil && after != before {
		err = fmt.Errorf("%s changed while it was read", next)
	}
	return before, err
}

func (o *Own) compareAttributes(path string) error {
	want, err := AttributesOf(o.Path)
	if err != nil {
		return err
	}
	got, err := AttributesOf(path)
	if err == nil && got != want {
		err = fmt.Errorf("file attributes differ: %s has %s, but %s has %s", path, got, o.Path, want)
	}
	return err
}

// keepPrevious saves the running binary as Previous. It uses a hard link if the installed file is still the
// running image, and otherwise copies /proc/self/exe.
func (o *Own) keepPrevious() error {
	return o.sidecars().Locked(func() error {
		if kept, err := o.digests.Of(o.Previous()); err == nil && kept == o.Image && o.compareAttributes(o.Previous()) == nil {
			return nil
		}
		tmp := o.sidecars().Path("part-previous")
		if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		defer os.Remove(tmp)
		if err := o.linkOrCopyRunning(tmp); err != nil {
			return err
		}
		if err := os.Rename(tmp, o.Previous()); err != nil {
			return err
		}
		return durable.SyncDir(o.sidecars().Dir())
	})
}

// unreplaced reports whether the installed file still has the running image.
func (o *Own) unreplaced() bool {
	if o.runsInstalledFile() {
		return true
	}
	at, err := o.digests.Of(o.Path)
	return err == nil && at == o.Image
}

// linkOrCopyRunning creates tmp as a hard link to the running binary, or else as a copy.
func (o *Own) linkOrCopyRunning(tmp string) error {
	if o.unreplaced() && os.Link(o.Path, tmp) == nil {
		return nil
	}
	return CopyRunning(tmp)
}
