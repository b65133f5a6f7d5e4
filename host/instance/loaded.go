package instance

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// The code in loaded*.go finds the code that processes have loaded: programs, libraries, scripts and their modules. It
// also says which of these files were replaced since.
//
// It partly guesses, as does patch/footprint.go. A guess may cause a restart or a warning, and never a failure.

// Code is the code of a group of processes.
type Code struct {
	// Files holds the paths of the code, and of the files that the command lines name.
	Files map[string]bool
	// Replaced is a file that was replaced since it was loaded, or "". Unless Certain is set, that is inferred
	// from timestamps, or from a deleted file that has no successor.
	Replaced string
	Certain  bool
	// Old holds all files that were replaced, some of them several times.
	Old []string

	own string
}

// LoadedCode returns the code of a unit's processes. command is the unit's command line, which is needed if a process has
// overwritten its own. No file below the directory own counts as replaced.
func LoadedCode(pids []int, command []string, own string) Code {
	c := Code{Files: map[string]bool{}, own: own}
	pids = lists.Without(pids, proc.InContainer) // its files do not come from the host's packages
	first := firstStart(pids)
	searched := map[string]bool{}
	for _, pid := range pids {
		program := proc.Executable(pid).Path
		uses := proc.Code
		if filepath.Base(program) == "java" { // it keeps its jars open, and does not map them
			uses = proc.Uses
		}
		handles := sync.OnceValue(func() map[string]string { return proc.Handles(pid) })
		for _, u := range uses(pid) {
			c.addUse(u, func() bool { return createdSince(handles()[u.Path], first) })
		}
		args := proc.Arguments(pid)
		key := program + strings.Join(args, " ")
		if !searched[key] { // workers have the modules of their parent
			searched[key] = true
			c.AddSources(pid, sources(pid, program, slices.Concat(args, command)))
		}
	}
	return c
}

func firstStart(pids []int) time.Time {
	first := time.Now()
	for _, pid := range pids {
		if started, runs := proc.StartTime(pid); runs && started.Before(first) {
			first = started
		}
	}
	return first
}

// Add adds a file under the given path and under its real one, which it returns. It leaves out directories.
func (c *Code) Add(path string) (real string) {
	real, _ = filepath.EvalSymlinks(path) // Stat fails too
	if info, err := os.Stat(real); err == nil && !info.IsDir() {
		c.Files[path] = true
		c.Files[real] = true
	}
	return real
}

var (
	// packaged matches the directories in which a package manager keeps programs and libraries.
	packaged = lazyregexp.New(`^/(usr|opt|bin|sbin|lib\w*|srv|var/(lib|opt|www))/`)
	// mostlyData matches those of them in which a mapped file is code only if its name says so.
	mostlyData = lazyregexp.New(`^/(srv|var)/`)
	// temporarySuffix matches what dpkg and rpm append to the name of a file while they replace it.
	temporarySuffix = lazyregexp.New(`(\.dpkg-(new|tmp)|;[0-9a-f]{8})$`)
	library         = lazyregexp.New(`\.(jar|so[.0-9]*)$`)
	// cache matches the mapped files that the triggers of unrelated packages write again.
	cache = lazyregexp.New(`(\.cache|/locale-archive|/hwdb\.bin|/gschemas\.compiled)$`)
)

// addUse adds a file. If that is deleted, young reports whether it was created after the start of the unit.
func (c *Code) addUse(u proc.Use, young func() bool) {
	path := temporarySuffix.ReplaceAllString(u.Path, "")
	switch {
	case u.Kind == proc.Argument:
		c.Add(path)
		return
	case u.Kind == proc.Directory, u.Kind == proc.Open && !library.MatchString(path):
		return
	}
	c.Files[path] = true
	isCode := u.Kind == proc.Program || library.MatchString(path)
	switch {
	case !u.Deleted || u.Written || !packaged.MatchString(path) || cache.MatchString(path):
	case disk.Exists(path) && !mostlyData.MatchString(path):
		c.noteReplaced(path, !young())
	case !isCode: // a data file or shared memory
	case !young(): // otherwise the service has unpacked it, as a JVM does
		c.noteReplaced(path, false)
	}
}

// createdSince reports whether a file is known to be younger than t.
func createdSince(file string, t time.Time) bool {
	var stat unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, file, 0, unix.STATX_BTIME|unix.STATX_MTIME, &stat) != nil {
		return false
	}
	created := stat.Mtime
	if stat.Mask&unix.STATX_BTIME != 0 {
		created = stat.Btime
	}
	return time.Unix(created.Sec, int64(created.Nsec)).After(t.Add(-tick))
}

// tick is the precision of a process's start time, and of a file's timestamps.
const tick = 10 * time.Millisecond

// AddSources adds files that were read at the start of a process, and then closed. Only their timestamps show a replacement.
func (c *Code) AddSources(pid int, files []string) {
	started, runs := proc.StartTime(pid)
	for _, file := range files {
		if real := c.Add(file); runs && ChangedSince(real, started.Add(tick)) {
			c.noteReplaced(real, false)
		}
	}
}

// ChangedSince reports whether a file was written or put in place after t. It reads the inode's change time,
// because a package manager sets the modification time to that of the build.
func ChangedSince(file string, t time.Time) bool {
	var stat unix.Stat_t
	if unix.Stat(file, &stat) != nil {
		return false
	}
	changed := time.Unix(stat.Ctim.Unix())
	return changed.After(t) && !changed.After(time.Now()) // a time in the future is from a clock that was set back
}

func (c *Code) noteReplaced(path string, certain bool) {
	if !packaged.MatchString(path) || strings.HasPrefix(path, c.own+"/") {
		return
	}
	c.Old = append(c.Old, path)
	if c.Replaced == "" || certain && !c.Certain {
		c.Replaced = path
		c.Certain = certain
	}
}
