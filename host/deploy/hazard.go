package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// The code in hazard*.go finds the reasons why replacing a service's paths with links into a tree would break the
// service or lose files. It only reads.

// Adoptee is a service that is about to be adopted.
type Adoptee struct {
	Root  string   // the prefix of every host path; "" for none
	Trees string   // the host path of the directory of its trees
	Paths []string // the host paths that are to be copied or replaced
	User  string   // the service's user: a name or a number
	Unit  Unit     // zero if the service has no unit

	Package     Contents        // the files of the package used for the adoption
	SameVersion bool            // the package has the same version as the running service
	Distributed map[string]bool // the host paths of the files that the distribution installed

	AllowWritableParent bool // the operator asserts that the service does not write above its real paths
}

// finding is a reason why a host path cannot be in a tree.
type finding struct {
	path, why string
	remedy    string // if empty, the remedy is not to adopt the path
	shallow   bool   // only the directory must stay on the host; its entries may move
}

// place is an adopted path that exists on the host.
type place struct {
	path  string
	real  string                 // the file that path leads to
	files map[string]fs.FileInfo // the files at and below path, by host path
	order []string               // the keys of files, a directory before its entries
}

func (s Adoptee) place(path string) (p place, err error) {
	p = place{path: path, files: map[string]fs.FileInfo{}}
	if p.real, err = filepath.EvalSymlinks(s.Root + path); err != nil {
		return p, err
	}
	return p, filepath.Walk(p.real, func(file string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // deleted during the walk
		}
		if at := path + file[len(p.real):]; err == nil && !tree.IsCache(at) {
			p.files[at], p.order = info, append(p.order, at)
		}
		return err
	})
}

// file returns the real path of a host path that is within p.
func (p place) file(path string) string { return p.real + path[len(p.path):] }

// Check returns a model.Refused that names the first hazard and the paths to adopt instead. The notes
// describe minor hazards.
func (s Adoptee) Check() (notes []string, err error) {
	var places []place
	for _, path := range s.Paths {
		if err := s.checkLibrary(path); err != nil {
			return nil, err
		}
		p, err := s.place(path)
		if _, gone := os.Stat(s.Root + path); errors.Is(gone, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("inspect %s: %w", s.Root+path, err)
		}
		places = append(places, p)
	}
	uses, profiles := usesOf(places), s.profiles()
	written := s.writtenDirs(uses)
	for _, p := range places {
		confined, warnings := s.confinement(p, profiles, uses[p.path])
		others, working := s.withoutUnitsDirectory(uses[p.path])
		found := slices.Concat(inUse(others), s.inUnit(p), special(p), s.state(p, uses[p.path]),
			s.writtenThere(p, working), s.realPath(p), confined)
		if len(found) > 0 {
			return nil, s.refusal(p, found)
		}
		notes = slices.Concat(notes, warnings, s.dropped(p), s.writableDirectory(p, working))
	}
	for _, p := range places { // check the parents last, because the remedy for any other hazard changes the adopted paths
		found, warnings := s.writableParent(p, written)
		if len(found) > 0 {
			return nil, s.refusal(p, found)
		}
		notes = append(notes, warnings...)
	}
	return slices.Compact(notes), nil
}

// CheckNew is Check for paths that hold no files yet. Only the unit's settings can be in their way.
func (s Adoptee) CheckNew() error {
	for _, path := range s.Paths {
		p := place{path: path, real: s.Root + path}
		if found := s.inUnit(p); len(found) > 0 {
			return s.refusal(p, found)
		}
	}
	return nil
}

func (s Adoptee) refusal(p place, found []finding) error {
	f := found[0]
	text := fmt.Sprintf("%s cannot be adopted, because %s %s: ", s.Root+p.path, s.Root+f.path, f.why)
	if f.path == p.path {
		text = fmt.Sprintf("%s cannot be adopted, because it %s: ", s.Root+p.path, f.why)
	}
	remedy := "leave it out of the manifest's files field"
	if safe := s.safePaths(p, found); len(safe) > 0 {
		remedy = "in the manifest's files field, name " + natural.List(safe, 40) + " instead"
	}
	if f.remedy == "" && f.path != p.path && !f.shallow {
		for _, outer := range found {
			if !outer.shallow && outer.path != p.path && tree.Within(f.path, outer.path) {
				f.path = outer.path
			}
		}
		remedy += fmt.Sprintf("; or stop the service, move %s elsewhere and leave a link to it", s.Root+f.path)
	}
	return model.Problemf(model.Refused, "%s%s", text, cmp.Or(f.remedy, remedy))
}

// safePaths returns the topmost paths within p that can be adopted instead: those that are in the package and
// contain neither a finding nor configuration.
func (s Adoptee) safePaths(p place, found []finding) (safe []string) {
	for _, path := range p.order {
		_, packaged := s.Package[path]
		if !packaged || p.files[path].Mode()&fs.ModeSymlink != 0 || isConfiguration(path) ||
			slices.ContainsFunc(safe, func(dir string) bool { return tree.Within(path, dir) }) ||
			slices.ContainsFunc(found, func(f finding) bool { return tree.Within(f.path, path) || !f.shallow && tree.Within(path, f.path) }) {
			continue
		}
		safe = append(safe, path)
	}
	return safe
}

// use records that a process uses a file within an adopted path.
type use struct {
	proc.Use
	path string // the host path
}
