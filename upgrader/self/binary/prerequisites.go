package binary

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/text/shellword"
)

// Finding describes a failed prerequisite to the operator.
type Finding struct {
	Name   string // which prerequisite, such as "binary writable"
	Path   string
	What   string // what is wrong
	Remedy string // what to do about it
}

func (f Finding) String() string {
	return fmt.Sprintf("%s: %s: %s: %s", f.Name, f.Path, f.What, f.Remedy)
}

// Prerequisites returns the reasons why the member with this data directory cannot replace its binary. It
// requires room bytes of disk space, or twice the binary's size if that is more. It tries the steps of a swap
// on a temporary file, which it removes. Findings about the CLI come last. It may be called at any time.
func (o *Own) Prerequisites(ctx context.Context, dataDir string, room uint64) []Finding {
	o.files.Lock()
	defer o.files.Unlock()
	found := checkPID1(o.Path, os.Getpid())
	if err := o.Present(); err != nil {
		found = append(found, Finding{"own binary found", o.Path, err.Error(), "put the executable there, then stage again"})
	} else {
		found = append(found, o.replaceable(ctx, dataDir, room)...)
		found = append(found, o.healable()...)
	}
	if o.CLI != nil {
		found = append(found, o.CLI.replaceable(ctx, o.Path)...)
	}
	return found
}

// replaceable returns the findings that prevent replacing an existing binary.
func (o *Own) replaceable(ctx context.Context, dataDir string, room uint64) []Finding {
	var found []Finding
	if err := writable(o.Path); err != nil {
		found = append(found, Finding{"binary writable", o.Path, err.Error(),
			permissionRemedy(err, "write it (chown, chmod u+w, chattr -i)")})
	}
	if err := o.checkAttributes(); err != nil {
		found = append(found, Finding{"binary as it runs", o.Path, err.Error(),
			"give it the attributes of the running binary (chown, chmod, setcap), or restart this member on it"})
	}
	if err := checkNotMountPoint(o.Path); err != nil {
		found = append(found, Finding{"binary no mount point", o.Path, err.Error(), "mount its directory instead of the file"})
	}
	if err := tryReplace(o.sidecars()); err != nil {
		return append(found, Finding{"directory writable", o.sidecars().Dir(), err.Error(), permissionRemedy(err, "create and rename files in it")})
	}
	if err := tryAttributes(ctx, o.sidecars()); err != nil {
		found = append(found, o.unrestorable(err))
	}
	if err := o.Claim(dataDir); err != nil {
		found = append(found, Finding{"binary its own", o.Path, err.Error(), "give each member an executable of its own"})
	}
	if f := Room(o.sidecars().Dir(), max(room, spaceNeeded(o.Path))); f != nil {
		found = append(found, *f)
	}
	return found
}

// permissionRemedy returns the remedy for an action that was denied with err.
func permissionRemedy(err error, what string) string {
	if errors.Is(err, unix.EROFS) {
		return "mount the file system writable, or move the executable to one that is"
	}
	return fmt.Sprintf("let the user with uid %d %s", os.Geteuid(), what)
}

// spaceNeeded returns twice the binary's size: for the next binary, and for a copy of this one if hard links
// fail.
func spaceNeeded(path string) uint64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return 2 * uint64(info.Size())
}

// Room returns a finding unless dir's file system has bytes free, not counting root's reserve.
func Room(dir string, bytes uint64) *Finding {
	const remedy = "free or add disk space there"
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return &Finding{"disk room", dir, err.Error(), remedy}
	}
	if free := st.Bavail * uint64(st.Bsize); free < bytes {
		return &Finding{"disk room", dir, fmt.Sprintf("%d MiB are needed, %d MiB are free", mib(bytes), free>>20), remedy}
	}
	const names = 16 // inodes for one upgrade's temporary files, records and binaries
	if st.Files > 0 && st.Ffree < names {
		return &Finding{"disk room", dir, fmt.Sprintf("%d inodes are needed, %d are free", names, st.Ffree), "remove files there"}
	}
	return nil
}

func mib(bytes uint64) uint64 { return (bytes + 1<<20 - 1) >> 20 }

// writable returns an error unless access(2) grants write permission. It does not open the file, because
// opening a running binary for writing always fails with "text file busy".
func writable(path string) error {
	err := unix.Access(path, unix.W_OK)
	if errors.Is(err, unix.EACCES) { // access checks the real user; the effective user may have more rights
		err = unix.Faccessat(unix.AT_FDCWD, path, unix.W_OK, unix.AT_EACCESS)
	}
	if err != nil {
		return fmt.Errorf("this process may not write it: %w", err)
	}
	return nil
}

// tryReplace creates and removes a file in the binary's directory, and checks that the binary may be renamed
// over.
func tryReplace(files Sidecars) error {
	f, err := files.Part()
	if err != nil {
		return err
	}
	if err := errors.Join(f.Close(), os.Remove(f.Name())); err != nil {
		return err
	}
	return checkSticky(files)
}

// checkSticky returns an error if the directory's sticky bit forbids renaming over the binary.
func checkSticky(files Sidecars) error {
	var dir, file unix.Stat_t
	if err := errors.Join(unix.Stat(files.Dir(), &dir), unix.Lstat(files.Executable, &file)); err != nil {
		return err
	}
	me := uint32(os.Geteuid())
	if dir.Mode&unix.S_ISVTX != 0 && me != 0 && me != dir.Uid && me != file.Uid {
		return errors.New("the directory is sticky, and neither the directory nor the executable belongs to this user")
	}
	return nil
}

// tryAttributes applies the binary's owner, mode and capabilities to a temporary file.
func tryAttributes(ctx context.Context, files Sidecars) error {
	tmp, err := files.Temp(nil)
	if err != nil {
		return err
	}
	defer os.Remove(tmp)
	attrs, err := AttributesOf(files.Executable)
	if err != nil {
		return err
	}
	return attrs.Apply(ctx, tmp)
}

func (o *Own) unrestorable(err error) Finding {
	caps, _ := CapabilitiesOf(o.Path)
	if caps.None() {
		return Finding{"owner and mode restorable", o.Path, err.Error(),
			fmt.Sprintf("change its owner to the user with uid %d", os.Geteuid())}
	}
	return Finding{"capabilities restorable", o.Path, err.Error(), capabilitiesRemedy(caps, o.Path)}
}

// capabilitiesRemedy lists the ways to upgrade a binary with file capabilities, the least powerful grant first.
func capabilitiesRemedy(caps Capabilities, path string) string {
	setcap := func(argument string) string {
		return "`setcap " + shellword.Quote(argument) + " " + shellword.Quote(path) + "`"
	}
	with := caps
	with.Permitted |= 1 << unix.CAP_SETFCAP
	with.Effective = true // the daemon raises no capability itself
	return "let the supervisor grant them (AmbientCapabilities= in systemd), run " + setcap("-r") +
		" and restart this member; or allow its user `sudo -n setcap` for these capabilities only " +
		"(docs/manual-upgrade.md); or by hand: stop it, put the new binary there, run " + setcap(caps.String()) +
		", start it; or, although that makes its user as good as root, run " + setcap(with.String()) + " and restart it"
}
