// Package proc reads from /proc which files a process uses. It sees other users' processes only as root.
package proc

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Kind is the way in which a process uses a file.
type Kind string

const (
	Program   Kind = "runs"
	Mapped    Kind = "has mapped"
	Open      Kind = "has open"
	Directory Kind = "works in"
	// Argument is a word of the command line that may name a file, such as an interpreter's script.
	// Its path is absolute, but its links are not resolved.
	Argument Kind = "was started with"
)

// Use is one file that a process uses.
type Use struct {
	PID     int
	Kind    Kind
	Path    string // with links resolved, as the process's mount namespace names it
	Deleted bool
	Written bool // it is open for writing, or mapped shared and writable
}

// String describes the use, as in "process 7 has open /etc/hosts".
func (u Use) String() string {
	text := "process " + strconv.Itoa(u.PID) + " " + string(u.Kind) + " " + u.Path
	if u.Deleted {
		text += " (deleted)"
	}
	return text
}

// All returns the ids of all processes, in ascending order.
func All() (pids []int) {
	entries, _ := os.ReadDir("/proc") // without /proc, no processes are visible
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)
	return pids
}

// Executable returns the program of a process. The Use has no path if the program cannot be determined.
func Executable(pid int) Use {
	u := Use{PID: pid, Kind: Program}
	target, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/exe")
	u.Path, u.Deleted = strings.CutSuffix(target, " (deleted)")
	return u
}

// Started returns when a process started, in clock ticks since the boot, or 0 if it has ended.
func Started(pid int) (ticks uint64) { return statField(pid, 22) }

// Session returns the session ID of a process, or 0 if it has ended.
func Session(pid int) uint64 { return statField(pid, 6) }

// statField returns a field after the name, by its number in proc_pid_stat(5).
func statField(pid, number int) (value uint64) {
	raw, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	const first = 3 // the name, which may contain anything, is the second
	if fields := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+1:])); len(fields) > number-first {
		value, _ = strconv.ParseUint(fields[number-first], 10, 64)
	}
	return value
}

// Variable returns the value that an environment variable had when a process was started.
func Variable(pid int, name string) string {
	raw, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	_, rest, _ := strings.Cut("\x00"+string(raw), "\x00"+name+"=")
	value, _, _ := strings.Cut(rest, "\x00")
	return value
}

// WorkingDirectory returns the working directory of a process, or "".
func WorkingDirectory(pid int) string {
	dir, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/cwd")
	return dir
}

// StartTime returns the start of a process by the wall clock, and whether it still runs.
func StartTime(pid int) (_ time.Time, runs bool) {
	const tick = 10 * time.Millisecond // USER_HZ is 100
	var up unix.Timespec
	ticks, err := Started(pid), unix.ClockGettime(unix.CLOCK_BOOTTIME, &up)
	return time.Now().Add(time.Duration(ticks)*tick - time.Duration(up.Nano())), ticks > 0 && err == nil
}

// Uses returns the files of a process, its program first. A process that has ended, or that this
// user may not inspect, has none.
func Uses(pid int) []Use {
	l := listOf(pid)
	if l.add(Program, l.link("exe"), false); len(l.uses) == 0 {
		return nil
	}
	cwd := l.link("cwd")
	l.add(Directory, cwd, false)
	l.addMappings()
	descriptors, _ := os.ReadDir(l.dir + "/fd")
	for _, fd := range descriptors {
		if file := l.link("fd/" + fd.Name()); filepath.IsAbs(file) {
			info, err := fd.Info() // the link's mode shows the descriptor's access mode
			l.add(Open, file, err == nil && info.Mode()&0o200 != 0)
		}
	}
	l.addArguments(cwd)
	return l.uses
}

// Code returns the program, the mapped files and the arguments of a process.
func Code(pid int) []Use {
	l := listOf(pid)
	l.add(Program, l.link("exe"), false)
	l.addMappings()
	l.addArguments(l.link("cwd"))
	return l.uses
}

func (l *list) addArguments(cwd string) {
	for word := range strings.FieldsFuncSeq(l.read("cmdline"), func(r rune) bool { return strings.ContainsRune("\x00=: ", r) }) {
		if !filepath.IsAbs(word) {
			word = filepath.Join(cwd, word)
		}
		if _, err := os.Stat(word); err == nil {
			l.add(Argument, filepath.Clean(word), false)
		}
	}
}

// Mappings returns only the mapped files of a process. It is faster than Uses for a server with many
// connections.
func Mappings(pid int) []Use {
	l := listOf(pid)
	l.addMappings()
	return l.uses
}

// list collects the files that one process uses, without duplicates.
type list struct {
	pid  int
	dir  string
	uses []Use
	seen map[Use]bool
}

func listOf(pid int) *list {
	return &list{pid: pid, dir: "/proc/" + strconv.Itoa(pid), seen: map[Use]bool{}}
}

func (l *list) addMappings() {
	for line := range strings.Lines(l.read("maps")) {
		if at := strings.IndexByte(line, '/'); at >= 0 {
			mode := strings.Fields(line)[1]
			l.add(Mapped, strings.TrimSuffix(line[at:], "\n"), strings.Contains(mode, "w") && strings.Contains(mode, "s"))
		}
	}
}

// link and read return "" for a process that has ended.
func (l *list) link(name string) string {
	target, _ := os.Readlink(l.dir + "/" + name)
	return target
}

func (l *list) read(name string) string {
	raw, _ := os.ReadFile(l.dir + "/" + name)
	return string(raw)
}

func (l *list) add(kind Kind, path string, written bool) {
	u := Use{PID: l.pid, Kind: kind, Written: written}
	if u.Path, u.Deleted = strings.CutSuffix(path, " (deleted)"); filepath.IsAbs(u.Path) && !l.seen[u] {
		l.seen[u], l.uses = true, append(l.uses, u)
	}
}

// Name returns the command name of a process, or "".
func Name(pid int) string { return strings.TrimSpace(listOf(pid).read("comm")) }

// Arguments returns the command line of a process.
func Arguments(pid int) []string {
	return strings.FieldsFunc(listOf(pid).read("cmdline"), func(r rune) bool { return r == 0 })
}

// Sockets returns the inode numbers of the sockets of a process.
func Sockets(pid int) (inodes []string) {
	l := listOf(pid)
	descriptors, _ := os.ReadDir(l.dir + "/fd")
	for _, fd := range descriptors {
		if inode, is := strings.CutPrefix(l.link("fd/"+fd.Name()), "socket:["); is {
			inodes = append(inodes, strings.TrimSuffix(inode, "]"))
		}
	}
	return inodes
}

// ControlGroups returns the kernel's list of a process's control groups, or "" if it cannot be read. ended is set if the
// cause is the end of the process.
func ControlGroups(pid int) (list string, ended bool) {
	raw, err := os.ReadFile(listOf(pid).dir + "/cgroup")
	return string(raw), errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}

// InContainer reports whether a process has a root file system of its own. A chroot or a sandbox of systemd
// does not count, since its programs are the host's.
func InContainer(pid int) bool {
	l := listOf(pid)
	if l.link("root") != "/" {
		return false
	}
	ours, _ := os.Stat("/usr")
	theirs, _ := os.Stat(l.dir + "/root/usr") // an image may have no /usr
	return !os.SameFile(ours, theirs)
}

// Handles returns, for each deleted file that a process maps or has open, a path through which root can reach it.
func Handles(pid int) map[string]string {
	l := listOf(pid)
	handles := map[string]string{}
	for _, dir := range []string{"map_files/", "fd/"} {
		entries, _ := os.ReadDir(l.dir + "/" + dir)
		for _, e := range entries {
			path, deleted := strings.CutSuffix(l.link(dir+e.Name()), " (deleted)")
			if deleted && handles[path] == "" {
				handles[path] = l.dir + "/" + dir + e.Name()
			}
		}
	}
	return handles
}
