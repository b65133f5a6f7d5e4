package deploy

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// special finds the files that a tree cannot hold.
func special(p place) (found []finding) {
	device := inodeOf(p.files[p.path]).device
	for _, path := range p.order {
		f, info := finding{path: path}, p.files[path]
		switch mode := info.Mode(); {
		case mode&fs.ModeSymlink != 0:
			continue
		case isMountPoint(p.file(path)) || mode.IsDir() && inodeOf(info).device != device:
			f.why, f.shallow = "is a mount point", path == p.path
		case mode.IsDir():
			continue
		case !mode.IsRegular():
			f.why = "is a device, a pipe or a socket"
		case mode&(fs.ModeSetuid|fs.ModeSetgid) != 0:
			f.why = "has a setuid or setgid bit, which a tree cannot contain"
		case hasCapabilities(p.file(path)):
			f.why, f.remedy = "has file capabilities, which a tree cannot contain", "grant them with AmbientCapabilities= in the unit, and remove them with setcap -r"
		default:
			continue
		}
		found = append(found, f)
	}
	return found
}

// isMountPoint reports whether a file is a mount point. From Linux 5.8 on, it also detects a bind mount
// within one file system.
func isMountPoint(file string) bool {
	var stat unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, file, unix.AT_SYMLINK_NOFOLLOW, 0, &stat) == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

func hasCapabilities(file string) bool {
	size, _ := unix.Getxattr(file, "security.capability", nil)
	return size > 0
}
