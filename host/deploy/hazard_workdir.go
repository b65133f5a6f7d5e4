package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
)

// A unit may work in an adopted directory. Its processes hold that directory by its inode, which adoption moves or
// sets aside, so they keep their files. At the next start systemd follows the link into the current tree. Any other
// process is not restarted by a switch, and would be left in a deleted tree.

// withoutUnitsDirectory splits off the uses in which a process of the unit has a path as its working directory. It goes
// by the control group, because a service starts and ends workers after its processes were listed.
func (s Adoptee) withoutUnitsDirectory(uses []use) (others, working []use) {
	own := map[string]bool{}
	for _, pid := range s.Unit.Processes {
		group, _ := proc.ControlGroups(pid)
		own[group] = group != ""
	}
	for _, u := range uses {
		group, ended := proc.ControlGroups(u.PID)
		switch {
		case u.Kind != proc.Directory:
			others = append(others, u)
		case ended:
		case own[group]:
			working = append(working, u)
		default:
			others = append(others, u)
		}
	}
	return others, working
}

// lostDirectory finds a WorkingDirectory= below p that an upgrade would remove, after which the unit cannot start.
func (s Adoptee) lostDirectory(p place) (found []finding) {
	for _, dir := range s.Unit.paths("WorkingDirectory") {
		if real, err := filepath.EvalSymlinks(dir); err == nil {
			dir = real
		}
		if !tree.Within(dir, p.real) || dir == p.real {
			continue
		}
		at := p.path + dir[len(p.real):]
		if _, packaged := s.Package[at]; !packaged {
			why := "is named by WorkingDirectory= of " + s.Unit.Name + ", and the package lacks it"
			found = append(found, finding{path: at, why: why, shallow: true})
		}
	}
	return found
}

// clockError is how far the start time of a process may be behind the time of a file that was written before it.
const clockError = 100 * time.Millisecond

// writtenThere finds the files of p that the unit may have written since it began to work there. A relative path is
// enough for such a write, so it needs no setting that the other rules would see.
func (s Adoptee) writtenThere(p place, working []use) (found []finding) {
	pid, since := 0, time.Time{}
	for _, u := range working {
		if started, runs := proc.StartTime(u.PID); runs && (pid == 0 || started.Before(since)) {
			pid, since = u.PID, started
		}
	}
	if pid == 0 {
		return nil
	}
	writable, isRoot := writableBy(s.User), s.User == "root" || s.User == "0"
	for _, path := range p.order {
		info := p.files[path]
		mayWrite := isRoot || writable(info)
		if info.Mode().IsRegular() && mayWrite && info.ModTime().After(since.Add(clockError)) {
			why := "was written since " + describe(pid) + " began to work there " +
				"(if the service did not write it, restart the service)"
			found = append(found, finding{path: path, why: why})
		}
	}
	return found
}

// writableDirectory warns if the unit may create files in its working directory. Files that it removes again leave
// no evidence.
func (s Adoptee) writableDirectory(p place, working []use) (warnings []string) {
	writable := writableBy(s.User)
	for _, u := range working {
		if info, there := p.files[u.path]; there && writable(info) {
			return []string{fmt.Sprintf("warning: the user %s may create files in %s, where %s works, but cannot after the "+
				"first upgrade: keep temporary files elsewhere", s.User, s.Root+u.path, s.Unit.Name)}
		}
	}
	return nil
}

// HasWorkingProcess reports whether a process works at or below the path real through a mount of its own, as with ProtectHome=
// or ReadOnlyPaths=. If the directory were moved out of that mount, the process could no longer ask for its name or
// its parent. It also reports true if the check fails.
func HasWorkingProcess(real string) bool {
	p, err := Adoptee{}.place(real)
	if err != nil {
		return true
	}
	ownMounts, _ := os.Readlink("/proc/self/ns/mnt")
	var pinned []int // reading the files of all processes would take far longer
	for _, pid := range proc.All() {
		mounts, _ := os.Readlink(procFile(pid, "ns/mnt")) // the process may have ended
		sandboxed := mounts != "" && mounts != ownMounts
		if sandboxed && !sameMount(procFile(pid, "cwd"), procFile(pid, "root")) {
			pinned = append(pinned, pid)
		}
	}
	return slices.ContainsFunc(usesBy(pinned, []place{p})[real], func(u use) bool { return u.Kind == proc.Directory })
}

// sameMount reports whether two files are on one mount. Before Linux 5.8 that is unknown, which counts as false.
func sameMount(a, b string) bool {
	var ids []uint64
	for _, file := range []string{a, b} {
		var stat unix.Statx_t
		if err := unix.Statx(unix.AT_FDCWD, file, 0, unix.STATX_MNT_ID, &stat); err != nil {
			return false
		}
		if stat.Mask&unix.STATX_MNT_ID == 0 {
			return false
		}
		ids = append(ids, stat.Mnt_id)
	}
	return ids[0] == ids[1]
}
