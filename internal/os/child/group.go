package child

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// group is a child cgroup of this process's cgroup. Its processes are killed together, even if they start new
// sessions or process groups. The methods of the zero value do nothing.
type group struct{ dir *os.File }

func newGroup() (g group, err error) {
	own, err := ownGroup()
	if err != nil {
		return g, err
	}
	path, err := os.MkdirTemp(own, "child-")
	if err != nil {
		return g, fmt.Errorf("make a control group: %w", err)
	}
	if _, err = os.Stat(filepath.Join(path, killFile)); err == nil {
		g.dir, err = os.Open(path)
	}
	if err != nil {
		return g, errors.Join(fmt.Errorf("use a control group (killing one requires Linux 5.14 or later): %w", err), os.Remove(path))
	}
	return g, nil
}

const killFile = "cgroup.kill"

// ownGroup returns the directory of this process's cgroup, or an error if it may not create cgroups there.
func ownGroup() (string, error) {
	raw, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(raw)) {
		path, isV2 := strings.CutPrefix(strings.TrimSpace(line), "0::")
		for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
			var fs unix.Statfs_t
			if isV2 && unix.Statfs(mount, &fs) == nil && fs.Type == unix.CGROUP2_SUPER_MAGIC {
				path = filepath.Join(mount, path)
				return path, delegated(path)
			}
		}
	}
	return "", errors.New("there is no cgroup v2 below /sys/fs/cgroup")
}

// delegated returns an error unless the cgroup is delegated to this process. Write access proves nothing for
// root, so root also needs the attribute that systemd sets on delegated cgroups.
func delegated(path string) error {
	err := unix.Access(filepath.Join(path, "cgroup.procs"), unix.W_OK)
	if err == nil && os.Geteuid() == 0 {
		_, err = unix.Getxattr(path, "trusted.delegate", nil)
	}
	if err != nil {
		return fmt.Errorf("the control group %s is not delegated to this member (systemd: Delegate=yes): %w", path, err)
	}
	return nil
}

// kill kills every process in the group.
func (g group) kill() {
	if g.dir != nil {
		os.WriteFile(filepath.Join(g.dir.Name(), killFile), []byte("1"), 0) // fails only if the group is gone
	}
}

// removeTimeout is how long killed processes may take to exit. After that the cgroup is left for the owner of
// the parent cgroup to remove.
const removeTimeout = 2 * time.Second

// remove removes the group. Call kill first.
func (g group) remove() {
	if g.dir == nil {
		return
	}
	defer g.dir.Close()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(removeTimeout); errors.Is(unix.Rmdir(g.dir.Name()), unix.EBUSY) && time.Now().Before(deadline); {
		<-tick.C
	}
}
