package fakehost

import (
	"cmp"
	"fmt"
	"strings"
)

// FirstPID is the ID of a host's first Process. No real process has so high an ID.
const FirstPID = 5000001

// Process describes an entry of /proc. Lists are separated by spaces.
type Process struct {
	Exe, Unit    string
	Cwd, Root    string // "/" by default
	Args, Env    string
	Maps, Writes string // one file each
	Started      int    // in ticks since the boot; 1 by default
	Session      int
	OwnMounts    bool
}

// Process adds a process to /proc and to its unit's control group, and returns its ID.
func (h *Host) Process(p Process) int {
	h.lastPID++
	dir := fmt.Sprint("/proc/", h.lastPID)
	h.Files(dir+"/exe -> "+cmp.Or(p.Exe, "/bin/sh"), dir+"/cwd -> "+cmp.Or(p.Cwd, "/"), dir+"/root -> "+cmp.Or(p.Root, "/"),
		dir+"/cmdline="+strings.ReplaceAll(p.Args, " ", "\x00"), dir+"/environ="+strings.ReplaceAll(p.Env, " ", "\x00"),
		dir+"/maps=0-1 r-xp 0 0:0 0 "+p.Maps+"\n", dir+"/fd/3 -> "+cmp.Or(p.Writes, "pipe:[1]"), dir+"/cgroup=0::/"+p.Unit+"\n",
		fmt.Sprintf("%s/stat=%d (a) b) S 0 0 %d%s %d 0", dir, h.lastPID, p.Session, strings.Repeat(" 0", 15), cmp.Or(p.Started, 1)),
		"/sys/fs/cgroup/"+p.Unit+"/")
	h.appendLine("/sys/fs/cgroup/"+p.Unit+"/cgroup.procs", fmt.Sprint(h.lastPID))
	if p.OwnMounts {
		h.Files(dir + "/ns/mnt -> mnt:[2]")
	}
	return h.lastPID
}

// EndProcess removes a process from /proc and from the control group of its unit.
func (h *Host) EndProcess(pid int, unit string) {
	group := "/sys/fs/cgroup/" + unit + "/cgroup.procs"
	h.Files(fmt.Sprint("-/proc/", pid), group+"="+strings.ReplaceAll(h.Read(group), fmt.Sprintln(pid), ""))
}
