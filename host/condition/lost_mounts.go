package condition

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// addFileSystems records the UUIDs of the file systems, which outlast the names of their devices.
func (c *Condition) addFileSystems() {
	links, _ := filepath.Glob("/dev/disk/by-uuid/*") // the pattern is valid
	uuids := map[string]string{}                     // by device
	for _, link := range links {
		if device, err := filepath.EvalSymlinks(link); err == nil {
			uuids[device] = filepath.Base(link)
			c.FileSystems = append(c.FileSystems, filepath.Base(link))
		}
	}
	for dir, m := range c.Mounts {
		if m.onDevice() {
			device, _ := filepath.EvalSymlinks(m.Source) // without the device, the UUID is unknown
			m.UUID = uuids[device]
			c.Mounts[dir] = m
		}
	}
}

func (m Mount) onDevice() bool { return strings.HasPrefix(m.Source, "/dev/") }

// FstabFails reports whether a line of /etc/fstab would fail at the next boot, and is not ignored.
func (c Condition) FstabFails() bool {
	return slices.ContainsFunc(c.BadFstab, func(dir string) bool { return !c.Ignores(dir) })
}

func (c Condition) lostMounts(before Condition) (all []Loss) {
	for _, dir := range slices.Sorted(maps.Keys(before.Mounts)) {
		kind, text := c.mountLoss(dir, before)
		if kind == "" || c.Ignores(dir) {
			continue
		}
		if before.Mounts[dir].ByHand && c.BootID == before.BootID { // the person or the script that mounted it may be done
			kind = Warning
		}
		all = append(all, Loss{Name: dir, Text: dir + " " + text, Kind: kind})
	}
	return all
}

// mountLoss returns no Kind if a mount is no worse than before.
func (c Condition) mountLoss(dir string, before Condition) (Kind, string) {
	was := before.Mounts[dir]
	is, mounted := c.Mounts[dir]
	otherSource := is.Source != was.Source && c.BootID == before.BootID // a boot may name the devices differently
	otherUUID := was.UUID != "" && is.UUID != "" && is.UUID != was.UUID
	switch {
	case !mounted:
		return Broken, "is no longer mounted"
	case (is.Type != was.Type || otherSource) && is.Type != "autofs":
		return Broken, "has another file system"
	case otherUUID && slices.Contains(c.FileSystems, was.UUID) && dir != "/": // the root may have a twin for updates
		return Broken, "has the file system of another device"
	case is.Subtree != was.Subtree && dir != "/": // the root may be a new snapshot
		return Broken, "shows " + is.Subtree + " instead of " + was.Subtree
	case is.ReadOnly && !was.ReadOnly:
		return Broken, "has become read-only"
	case otherUUID: // a scratch disk is formatted at each boot
		return Warning, "has a new file system"
	}
	return "", ""
}
