package pack

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/natural"
)

// A package has no owners, and every user of a host can read its files. This file refuses a source that protects some
// of its files, and accepts one whose files are all alike, as under a strict umask.

// audience is the widest class of users that may read a file.
type audience int

const (
	owner audience = iota
	group
	everyone
)

// audienceOf returns who may read a file, or enter a directory.
func audienceOf(mode fs.FileMode) audience {
	bit := fs.FileMode(0o4)
	if mode.IsDir() {
		bit = 0o1
	}
	switch {
	case mode&bit != 0:
		return everyone
	case mode&(bit<<3) != 0:
		return group
	}
	return owner
}

// privacy collects the audiences of the files from one archive, or from all local sources.
type privacy struct {
	dirs  map[string]audience // by name in the tree
	files map[string]audience // likewise; without empty ones
}

func newPrivacy() privacy { return privacy{dirs: map[string]audience{}, files: map[string]audience{}} }

// note records a node of the source that lies at top in the tree. A directory must precede its entries. The mode of
// top itself says nothing about single files, since mktemp makes a private directory.
func (p privacy) note(top, name string, n node) {
	within := everyone
	if name != top {
		within = p.dirs[path.Dir(name)]
	}
	switch {
	case n.mode.IsDir() && name == top:
		p.dirs[name] = everyone
	case n.mode.IsDir():
		p.dirs[name] = min(within, audienceOf(n.mode))
	case n.mode.IsRegular() && n.size > 0:
		p.files[name] = min(within, audienceOf(n.mode))
	}
}

// check returns an error if fewer users may read some of the files than others.
func (p privacy) check(remedy string) error {
	widest := owner
	for _, a := range p.files {
		widest = max(widest, a)
	}
	var private []string
	for _, name := range slices.Sorted(maps.Keys(p.files)) {
		if p.files[name] < widest {
			private = append(private, "/"+name)
		}
	}
	if len(private) == 0 {
		return nil
	}
	return fmt.Errorf("every user could read %s, which the source protects by its mode or by that of a directory: "+
		"leave secrets out of the package, and keep them on the hosts; %s", natural.List(private, 5), remedy)
}

// closedByUmask reports whether a local source is private as a whole, because this process makes every file so.
func closedByUmask(top fs.FileMode) bool {
	for line := range strings.Lines(disk.ReadText("/proc/self/status")) { // umask(2) would change it for all threads
		if text, found := strings.CutPrefix(line, "Umask:"); found {
			mask, err := strconv.ParseUint(strings.TrimSpace(text), 8, 32)
			return err == nil && mask&0o044 == 0o044 && audienceOf(top) == owner
		}
	}
	return false
}

// checkPrivacy refuses the private files among the sources that were collected.
func (s *sources) checkPrivacy() error {
	if err := s.local.check("for a file that is no secret, run `chmod a+rX` on it and on its directories"); err != nil {
		return err
	}
	for _, file := range slices.Sorted(maps.Keys(s.archives)) {
		const remedy = "name the archive's other paths, or unpack it and run `chmod a+rX` on those that are no secret"
		if err := s.archives[file].privacy.check(remedy); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return nil
}
