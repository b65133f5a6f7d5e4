package binary

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/upgrader/binary/attempt"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/fileattr"
	"github.com/theseusd/theseus/upgrader/binary/launch"
	"github.com/theseusd/theseus/upgrader/binary/sidecar"
	"github.com/theseusd/theseus/upgrader/binary/watcher"
)

// Plan is what an attempt at the next executable needs to know.
type Plan struct {
	Upgrade  string
	Member   string
	Attempt  int
	DataDir  string        // whose lock tells who the daemon is
	Image    string        // sha256:<hex>, extracted before
	Deadline time.Duration // of the member's turn
	Start    launch.Start  // how the watcher starts the daemon again
}

// Arm makes everything ready for Swap while the daemon serves: it hashes the
// next executable, if that has changed since it was tried, keeps the running one
// as Previous, writes the attempt down and starts the watcher. From then until
// Close the watcher starts the daemon again when it dies. An attempt that was open before is superseded. May be
// called again; if it fails, nothing is armed.
func (o *Own) Arm(p Plan) error {
	a, err := o.attempt(p)
	if err != nil {
		return fmt.Errorf("arm: %w", err)
	}
	if err := crash.Point("prepare-link", o.keep); err != nil {
		return fmt.Errorf("arm: keep the running executable: %w", err)
	}
	if err := o.makeAlias(); err != nil {
		return fmt.Errorf("arm: link the previous binary beside the symlink that the supervisor starts: %w", err)
	}
	err = crash.Point("prepare-attempt", func() error { return o.Records().Begin(a) })
	if err == nil {
		err = crash.Point("prepare-watcher", func() error { return o.watch(a) })
	}
	if err != nil {
		return errors.Join(fmt.Errorf("arm: %w", err), o.Records().Close())
	}
	return nil
}

// Near has a watcher stand by while Arm may be called within moments, which need not start one then.
// Without it Arm does the same, and takes longer. Who calls it calls Arm too, or nobody does meanwhile.
func (o *Own) Near(near bool, start launch.Start) {
	if near && o.standby == nil {
		o.standby = watcher.StandBy(o.Path, o.kept(start))
	} else if !near && o.standby != nil {
		o.standby.End()
		o.standby = nil
	}
}

// watch has a watcher follow this process through the attempt that is open.
func (o *Own) watch(a attempt.Attempt) error {
	if ready := o.standby; ready != nil {
		o.standby = nil
		if ready.Follow() == nil {
			return nil
		}
	} // else it has ended, or cannot follow: another one says why
	return watcher.Start(o.Path, digest.Self, o.kept(a.Start))
}

// supervised reports whether something else starts the daemon when it dies.
func (o *Own) supervised() bool { return o.Supervised || launch.Supervised() }

// kept are the sockets that the watcher keeps open. A supervisor starts a daemon that opens its own.
func (o *Own) kept(start launch.Start) map[string]syscall.Conn {
	if o.supervised() {
		return nil
	}
	return start.Open
}

func (o *Own) attempt(p Plan) (attempt.Attempt, error) {
	next, err := o.prove(p.Image)
	if err != nil {
		return attempt.Attempt{}, err
	}
	boot, err := attempt.Boot()
	if err != nil {
		return attempt.Attempt{}, err
	}
	dataDir, err := filepath.Abs(p.DataDir)
	if err == nil && p.DataDir == "" {
		err = errors.New("the plan names no data directory")
	}
	return attempt.Attempt{
		V: sidecar.Version, Upgrade: p.Upgrade, Member: p.Member, Number: p.Attempt,
		DataDir: dataDir, Binary: o.Path, OldImage: o.Image, NewImage: p.Image, Next: next,
		Deadline: p.Deadline.String(), Start: p.Start, Supervised: o.supervised(), Kernel: boot,
		Started: time.Now().UTC().Format(time.RFC3339),
	}, err
}

// prove hashes the open next executable and compares its owner, mode and
// capabilities with those of the own one.
func (o *Own) prove(image string) (digest.FileID, error) {
	next := o.Next(image)
	fd, err := unix.Open(next, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return digest.FileID{}, fmt.Errorf("open the next executable %s: %w", next, err)
	}
	f := os.NewFile(uintptr(fd), next)
	defer f.Close()
	before, err := digest.Identify(fd)
	if err != nil {
		return before, fmt.Errorf("read the next executable: %w", err)
	}
	got, err := o.seen.OfFile(f)
	if err == nil && got != image {
		err = fmt.Errorf("%s is %s, not %s", next, got, image)
	}
	if err != nil {
		return before, err
	}
	if err := o.compareLooks(next); err != nil {
		return before, err
	}
	after, err := digest.Identify(fd)
	if err == nil && after != before {
		err = fmt.Errorf("%s changed while it was read", next)
	}
	return before, err
}

func (o *Own) compareLooks(path string) error {
	want, err := fileattr.Of(o.Path)
	if err != nil {
		return err
	}
	got, err := fileattr.Of(path)
	if err == nil && got != want {
		err = fmt.Errorf("%s has %s; %s has %s", path, got, o.Path, want)
	}
	return err
}

// keep gives the running executable its second name. The path is linked only if
// it still holds the image that runs; else that is copied out of the kernel.
func (o *Own) keep() error {
	return o.beside().Locked(func() error {
		if kept, err := o.seen.Of(o.Previous()); err == nil && kept == o.Image && o.compareLooks(o.Previous()) == nil {
			return nil
		}
		tmp := o.beside().Path("part-previous")
		if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		defer os.Remove(tmp)
		if err := o.second(tmp); err != nil {
			return err
		}
		if err := os.Rename(tmp, o.Previous()); err != nil {
			return err
		}
		return durable.SyncDir(o.beside().Dir())
	})
}

// unreplaced reports whether the path still holds the image that runs.
func (o *Own) unreplaced() bool {
	if o.undisturbed() {
		return true
	}
	at, err := o.seen.Of(o.Path)
	return err == nil && at == o.Image
}

// second makes tmp the running executable: by link, else by copy.
func (o *Own) second(tmp string) error {
	if o.unreplaced() && os.Link(o.Path, tmp) == nil {
		return nil
	}
	return fileattr.CopyRunning(tmp)
}
