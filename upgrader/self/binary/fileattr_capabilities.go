package binary

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/syndtr/gocapability/capability"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/text/shellword"
)

// Capabilities are the file capabilities of an executable. The zero value is
// none. Bit n of a set is capability number n.
type Capabilities struct {
	Permitted, Inheritable uint64
	Effective              bool // raised at exec, not only permitted
}

// None reports whether the file has no capabilities.
func (c Capabilities) None() bool { return c.Permitted|c.Inheritable == 0 }

// String returns the syntax of setcap and getcap, such as cap_net_bind_service,cap_setfcap=ep.
func (c Capabilities) String() string {
	e := ""
	if c.Effective {
		e = "e"
	}
	both := c.Permitted & c.Inheritable
	var clauses []string
	for _, one := range []struct {
		set   uint64
		flags string
	}{{c.Permitted &^ both, "p"}, {c.Inheritable &^ both, "i"}, {both, "ip"}} {
		if one.set != 0 {
			clauses = append(clauses, names(one.set)+"="+e+one.flags)
		}
	}
	return strings.Join(clauses, " ")
}

func names(set uint64) string {
	var all []string
	for n := range 64 {
		if set&(1<<n) == 0 {
			continue
		}
		name := capability.Cap(n).String()
		if name == "unknown" { // the library does not know this capability; setcap accepts its number too
			name = strconv.Itoa(n)
		} else {
			name = "cap_" + name
		}
		all = append(all, name)
	}
	return strings.Join(all, ",")
}

// CapabilitiesOf returns the capabilities of the file at path, which must not be a symlink. It returns none
// if the file system does not support them, and an error if they exist but cannot be read.
func CapabilitiesOf(path string) (Capabilities, error) {
	return withInode(path, unix.O_NOFOLLOW, loadCapabilities)
}

// RunningCapabilities returns the file capabilities of the running binary, even if its file was replaced.
func RunningCapabilities() (Capabilities, error) {
	return withInode(SelfPath, 0, loadCapabilities)
}

// withInode opens path with O_PATH and calls f with a /proc name for that inode. The library accepts only
// names, and would follow a symlink created in the meantime.
func withInode(path string, flags int, f func(name string) (Capabilities, error)) (Capabilities, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC|flags, 0)
	if err != nil {
		return Capabilities{}, fmt.Errorf("capabilities of %s: %w", path, err)
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return Capabilities{}, fmt.Errorf("capabilities of %s: %w", path, err)
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return Capabilities{}, fmt.Errorf("capabilities of %s: it is not a regular file", path)
	}
	c, err := f("/proc/self/fd/" + strconv.Itoa(fd))
	if err != nil {
		return c, fmt.Errorf("capabilities of %s: %w", path, err)
	}
	return c, nil
}

func loadCapabilities(name string) (c Capabilities, err error) {
	file, err := capability.NewFile2(name)
	if err == nil {
		err = file.Load()
	}
	if errors.Is(err, unix.EINVAL) {
		// gocapability returns EINVAL for every failure (capability_linux.go, getVfsCap), so ask the kernel
		// for the cause.
		_, cause := unix.Getxattr(name, "security.capability", nil)
		if errors.Is(cause, unix.ENOTSUP) {
			return c, nil
		}
		return c, errors.Join(errors.New("cannot be read: unsupported format version"), cause)
	}
	if err != nil {
		return c, fmt.Errorf("cannot be read: %w", err)
	}
	for n := range 64 {
		bit := uint64(1) << n
		if file.Get(capability.PERMITTED, capability.Cap(n)) {
			c.Permitted |= bit
		}
		if file.Get(capability.INHERITABLE, capability.Cap(n)) {
			c.Inheritable |= bit
		}
		c.Effective = c.Effective || file.Get(capability.EFFECTIVE, capability.Cap(n))
	}
	return c, nil
}

// apply sets c on the file at path, directly or else through sudo, and verifies the result. It does not set
// an empty c, which would leave an empty attribute behind.
func (c Capabilities) apply(ctx context.Context, path string) error {
	if !c.None() {
		if err := c.set(path); err != nil {
			if bySudo := c.setBySudo(ctx, path); bySudo != nil {
				return errors.Join(err, bySudo)
			}
		}
	}
	got, err := CapabilitiesOf(path)
	if err == nil && got != c {
		err = fmt.Errorf("capabilities of %s: they were set to %q, but read back as %q", path, c, got)
	}
	return err
}

func (c Capabilities) set(path string) error {
	_, err := withInode(path, unix.O_NOFOLLOW, func(name string) (Capabilities, error) {
		file, err := capability.NewFile2(name)
		if err == nil {
			err = file.Load() // also selects the format version to write
		}
		if err != nil {
			return c, err
		}
		file.Clear(capability.CAPS)
		for n := range 64 {
			file.Set(c.kinds(n), capability.Cap(n))
		}
		return c, file.Apply(capability.CAPS)
	})
	return err
}

// kinds returns the capability sets (permitted, inheritable, effective) that contain capability n.
func (c Capabilities) kinds(n int) (k capability.CapType) {
	if c.Permitted&(1<<n) != 0 {
		k |= capability.PERMITTED
	}
	if c.Inheritable&(1<<n) != 0 {
		k |= capability.INHERITABLE
	}
	if k != 0 && c.Effective {
		k |= capability.EFFECTIVE
	}
	return k
}

const sudoLimit = 10 * time.Second

func (c Capabilities) setBySudo(ctx context.Context, path string) error {
	ctx, cancel := context.WithTimeout(ctx, sudoLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sudo", "-n", "setcap", c.String(), path)
	cmd.Env = ChildEnv(os.Environ())
	cmd.WaitDelay = OutputDelay
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("sudo -n setcap %s %s: %w%s",
			shellword.Quote(c.String()), shellword.Quote(path), err, OutputTail(out))
	}
	return nil
}

// Without returns the capabilities in c that other lacks. If c is effective and other is not, it returns all
// of c.
func (c Capabilities) Without(other Capabilities) Capabilities {
	if c.Effective && !other.Effective {
		return c
	}
	c.Permitted &^= other.Permitted
	c.Inheritable &^= other.Inheritable
	return c
}

// EffectiveCapabilities returns this process's effective set. Bit n is capability n.
func EffectiveCapabilities() (uint64, error) {
	head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var halves [2]unix.CapUserData
	if err := unix.Capget(&head, &halves[0]); err != nil {
		return 0, fmt.Errorf("read the capabilities of this process: %w", err)
	}
	return uint64(halves[0].Effective) | uint64(halves[1].Effective)<<32, nil
}

// CapabilityNames formats a set in setcap syntax.
func CapabilityNames(set uint64) string { return names(set) }
