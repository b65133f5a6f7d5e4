package deploy

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/tree"
)

// Unit is the systemd unit of a service.
type Unit struct {
	Name string
	// Settings are the paths of each of UnitSettings, with their prefixes such as "-".
	Settings  map[string][]string
	Processes []int
}

// UnitSettings are the settings of systemd.exec(5) and systemd.service(5) that Check reads.
var UnitSettings = []string{"WorkingDirectory", "ReadWritePaths", "BindPaths", "PIDFile", "EnvironmentFiles",
	"RootDirectory", "RootImage", "InaccessiblePaths", "TemporaryFileSystem", "BindReadOnlyPaths", "NoExecPaths", "ExecPaths"}

// paths returns the paths in the named settings. For a SOURCE:DESTINATION pair it returns the source.
func (u Unit) paths(settings ...string) (paths []string) {
	for _, setting := range settings {
		for _, word := range u.Settings[setting] {
			if path, _, _ := strings.Cut(strings.TrimLeft(word, "-+!"), ":"); filepath.IsAbs(path) {
				paths = append(paths, filepath.Clean(path))
			}
		}
	}
	return paths
}

// covers returns the length of the longest path in the named settings that contains file, or -1.
func (u Unit) covers(file string, settings ...string) int {
	longest := -1
	for _, dir := range u.paths(settings...) {
		if tree.Within(file, dir) {
			longest = max(longest, len(dir))
		}
	}
	return longest
}

// inUnit finds the settings of the unit that a link into a tree would break.
func (s Adoptee) inUnit(p place) (found []finding) {
	u := s.Unit
	for _, setting := range []string{"ReadWritePaths", "BindPaths", "PIDFile", "EnvironmentFiles"} {
		for _, path := range u.paths(setting) {
			if real, err := filepath.EvalSymlinks(path); err == nil {
				path = real // a link that points outside the adopted path stays a link
			}
			if tree.Within(path, p.real) {
				at := p.path + path[len(p.real):]
				found = append(found, finding{path: at, why: fmt.Sprintf("is named by %s= of %s", strings.Replace(setting, "Files", "File", 1), u.Name),
					shallow: at == p.path})
			}
		}
	}
	found = append(found, s.lostDirectory(p)...)
	trees := s.Root + s.Trees
	hide := func(why, setting string) {
		found = append(found, finding{path: p.path, why: fmt.Sprintf("would be a link into %s, %s", trees, why),
			remedy: fmt.Sprintf("%s, run `systemctl daemon-reload`, and adopt again", setting)})
	}
	bound := u.covers(trees, "BindPaths", "BindReadOnlyPaths") >= 0
	// systemd resolves the links in these settings at each start, so a bind mount of the path follows the
	// tree.
	sourceBound := slices.ContainsFunc(u.paths("BindPaths", "BindReadOnlyPaths"), func(path string) bool { return tree.Within(path, s.Root+p.path) })
	switch {
	case u.covers(trees, "InaccessiblePaths") >= 0:
		hide("which InaccessiblePaths= of "+u.Name+" hides", "narrow that setting")
	case !bound && !sourceBound && (len(u.paths("RootDirectory", "RootImage")) > 0 || u.covers(trees, "TemporaryFileSystem") >= 0):
		hide("which "+u.Name+" cannot see under its RootDirectory=, RootImage= or TemporaryFileSystem=", "add BindReadOnlyPaths=-"+trees+" to the unit")
	case u.covers(trees, "NoExecPaths") > u.covers(trees, "ExecPaths") && !slices.Contains(u.paths("ExecPaths"), s.Root+p.path):
		hide("where NoExecPaths= of "+u.Name+" forbids programs", "add ExecPaths=-"+trees+" to the unit")
	}
	return found
}
