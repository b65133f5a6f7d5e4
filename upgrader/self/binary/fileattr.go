package binary

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// The code in fileattr*.go copies a binary's owner, mode, capabilities, ACL and extended attributes to
// another file, in an order in which the kernel preserves them all.

// Attributes are a binary's owner, mode, capabilities and extended attributes. They are comparable with ==.
type Attributes struct {
	uid, gid uint32
	mode     uint32 // permission bits, including setuid, setgid and sticky
	caps     Capabilities
	xattrs   extended
}

func (a Attributes) String() string {
	text := fmt.Sprintf("owner %d:%d, mode %#o, capabilities %q", a.uid, a.gid, a.mode, a.caps)
	if a.xattrs != "" {
		text += ", attributes " + a.xattrs.String()
	}
	return text
}

// PlainAttributes returns the attributes of a file that this process creates with mode.
func PlainAttributes(mode uint32) Attributes {
	return Attributes{uid: uint32(os.Geteuid()), gid: uint32(os.Getegid()), mode: mode}
}

// RunningAttributes returns the attributes of the running binary, even if its file was replaced.
func RunningAttributes() (Attributes, error) {
	var st unix.Stat_t
	if err := unix.Stat(SelfPath, &st); err != nil {
		return Attributes{}, fmt.Errorf("inspect the running binary: %w", err)
	}
	caps, err := RunningCapabilities()
	if err != nil {
		return Attributes{}, err
	}
	xattrs, err := extendedOf(SelfPath)
	return Attributes{st.Uid, st.Gid, st.Mode & 0o7777, caps, xattrs}, err
}

// AttributesOf returns the attributes of the file at path, without following a symlink.
func AttributesOf(path string) (Attributes, error) {
	var st unix.Stat_t
	if err := unix.Lstat(path, &st); err != nil {
		return Attributes{}, fmt.Errorf("inspect %s: %w", path, err)
	}
	caps, err := CapabilitiesOf(path)
	if err != nil {
		return Attributes{}, err
	}
	xattrs, err := extendedOf(path)
	return Attributes{st.Uid, st.Gid, st.Mode & 0o7777, caps, xattrs}, err
}

// Apply sets these attributes on path. The order matters: the kernel clears setuid on a change of owner, and
// capabilities on a change of owner or a write.
func (a Attributes) Apply(ctx context.Context, path string) error {
	has, err := AttributesOf(path)
	if err != nil {
		return err
	}
	if has.uid != a.uid || has.gid != a.gid {
		if err := os.Lchown(path, int(a.uid), int(a.gid)); err != nil {
			return fmt.Errorf("set the owner of a binary to %d:%d: %w", a.uid, a.gid, err)
		}
	}
	if err := unix.Chmod(path, a.mode); err != nil {
		return fmt.Errorf("set the mode of a binary to %#o: %w", a.mode, err)
	}
	if err := a.xattrs.apply(path, has.xattrs); err != nil {
		return err
	}
	return a.caps.apply(ctx, path)
}
