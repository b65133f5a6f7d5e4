package deploy

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/theseusd/theseus/internal/os/proc"
)

// A program that resolves its real path sees the tree's directories as the parents of its adopted path. It
// can read the host's files in those directories through links, but cannot create or replace files there.

var isNative = pattern(`\.(so(\.[0-9.]+)?|a|bc|node)$`)

// writableParent finds a directory above an adopted path that the service may write in. Interpreted code
// commonly derives such a directory from its own real path, so that case is a finding. Native programs seldom
// do, so they get only a warning.
func (s Adoptee) writableParent(p place, written map[string]proc.Use) (found []finding, warnings []string) {
	for dir := filepath.Dir(p.path); dir != "/" && !s.AllowWritableParent; dir = filepath.Dir(dir) {
		sign := s.writeSign(s.Root+dir, written)
		if sign == "" {
			continue
		}
		risk := fmt.Sprintf("the service may write in %s (%s). After its next start it runs from a tree, so if it locates that directory relative to its own real path, it cannot create or replace files there", s.Root+dir, sign)
		if !p.interpreted() {
			return nil, []string{"warning: " + risk}
		}
		return []finding{{path: p.path, why: "has interpreted code, and " + risk,
			remedy: "if it does, as with Path(__file__).resolve() or __dirname, first configure it with the absolute path " + s.Root + dir + " or keep those files elsewhere, and restart it. After that change, or if none is needed, adopt with --allow-writable-parent"}}, nil
	}
	return nil, nil
}

// writeSign returns evidence that the service writes in a directory, or "".
func (s Adoptee) writeSign(dir string, written map[string]proc.Use) string {
	real, _ := filepath.EvalSymlinks(dir)
	info, err := os.Stat(real)
	if err != nil || info.Mode()&fs.ModeSticky != 0 { // a shared directory such as /tmp
		return ""
	}
	// The adopting user can always write in the directory, so that user's write permission is no evidence.
	ownUser := s.Unit.Name == "" && s.User == strconv.Itoa(os.Geteuid())
	switch u, open := written[real]; {
	case open:
		return describe(u.PID) + " has " + u.Path + " open for writing"
	case slices.ContainsFunc(s.Unit.paths("ReadWritePaths"), func(path string) bool { return path == dir || path == real }):
		return "ReadWritePaths= of " + s.Unit.Name + " names it"
	case !ownUser && writableBy(s.User)(info):
		return "it is writable for the user " + s.User
	}
	return ""
}

// writtenDirs returns, by directory, a file that a process of the service has open for writing. If the
// service has no unit, its processes are those that use an adopted path.
func (s Adoptee) writtenDirs(uses map[string][]use) map[string]proc.Use {
	pids := slices.Clone(s.Unit.Processes)
	for _, all := range uses {
		for _, u := range all {
			pids = append(pids, u.PID)
		}
	}
	slices.Sort(pids)
	written := map[string]proc.Use{}
	for _, pid := range slices.Compact(pids) {
		for _, u := range proc.Uses(pid) {
			if u.Written && !isOutput(u) {
				written[filepath.Dir(u.Path)] = u
			}
		}
	}
	return written
}

// isOutput reports whether a file is the standard output or error, which a process does not open itself.
func isOutput(u proc.Use) bool {
	return slices.ContainsFunc([]string{"fd/1", "fd/2"}, func(fd string) bool {
		file, _ := os.Readlink(procFile(u.PID, fd))
		return file == u.Path
	})
}

// interpreted reports whether the adopted path holds a script or bytecode.
func (p place) interpreted() bool {
	return slices.ContainsFunc(p.order, func(path string) bool {
		mode := p.files[path].Mode()
		return mode.IsRegular() && (isCode(path) && !isNative(path) || mode&0o111 != 0 && head(p.file(path), 2) == "#!")
	})
}
