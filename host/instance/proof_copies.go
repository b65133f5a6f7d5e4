package instance

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file finds copies of adopted code, which a service may run instead of its tree.

var (
	Loadable = lazyregexp.New(`\.(jar|so[.0-9]*)$`)
	soname   = lazyregexp.New(`^lib.*\.so\.[0-9]+`)
)

// adoptedNamesake returns the adopted program or script with the same name as file, or "".
func (p Prover) adoptedNamesake(file string) string {
	if !filepath.IsAbs(file) || p.Adopted(file) || p.Adopted(disk.RealPlace(file)) || tree.Within(file, p.Trees) {
		return ""
	}
	if real, err := filepath.EvalSymlinks(file); err == nil && tree.Within(real, p.Trees) {
		return "" // a link to an adopted path
	}
	name := filepath.Base(file)
	for _, path := range p.Manifest.Paths {
		for _, own := range []string{path, path + "/" + name, path + "/bin/" + name, path + "/sbin/" + name} {
			if info, err := os.Lstat(p.inTree + own); err == nil && info.Mode().IsRegular() && filepath.Base(own) == name && (IsCode(p.inTree+own) || Loadable.MatchString(own)) {
				return p.Root + own
			}
		}
	}
	return ""
}

// shadow looks for a copy of adopted code in an interpreter's working directory or on its search path. It
// returns the copy and the adopted path with the same name.
func (p Prover) shadow(pid int) (other, own string) {
	if !interprets(proc.Executable(pid)) {
		return "", ""
	}
	dirs := []string{proc.WorkingDirectory(pid)}
	for _, name := range []string{"PYTHONPATH", "NODE_PATH", "PERL5LIB", "RUBYLIB"} {
		dirs = append(dirs, filepath.SplitList(proc.Variable(pid, name))...)
	}
	for _, dir := range dirs {
		for _, path := range p.Manifest.Paths {
			other := filepath.Join(dir, filepath.Base(path))
			real, err := filepath.EvalSymlinks(other)
			if err != nil || !filepath.IsAbs(other) || tree.Within(real, p.Trees) || p.Adopted(real) {
				continue
			}
			entries, _ := os.ReadDir(p.inTree + path) // no entries if the adopted path is a file
			shared := func(e os.DirEntry) bool { return script.MatchString(e.Name()) && disk.Exists(other+"/"+e.Name()) }
			if script.MatchString(other) || slices.ContainsFunc(entries, shared) {
				return other, p.Root + path
			}
		}
	}
	return "", ""
}

// loadedCopy describes a JAR or library that a process has loaded from elsewhere, although a file with the
// same name is adopted. Files inside an adopted directory may have common names, so they match only a .so
// file, or the first file with that name on the command line.
func (p Prover) loadedCopy(uses []proc.Use) string {
	named := map[string]bool{}
	for _, u := range uses {
		name := filepath.Base(u.Path)
		first := u.Kind == proc.Argument && !named[name]
		named[name] = named[name] || first
		own := p.otherVersion(u)
		if own == "" && Loadable.MatchString(name) {
			if twin := p.adoptedNamesake(u.Path); first || strings.HasSuffix(name, ".so") || slices.Contains(p.places, twin) {
				own = twin
			}
		}
		if own != "" {
			return fmt.Sprintf("%s in %s, which is another copy of %s", u, p.Manifest.Unit, own)
		}
	}
	return ""
}

// otherVersion detects that a process uses an outside copy of an adopted library, as when ldconfig prefers
// another version. It returns the adopted library with the same soname. It returns "" if there is none, or if
// the current tree is the copy that the adoption made.
func (p Prover) otherVersion(u proc.Use) string {
	name := soname.FindString(filepath.Base(u.Path))
	if name == "" || u.Kind != proc.Mapped || p.Baseline || tree.Within(u.Path, p.Trees) {
		return ""
	}
	for _, path := range p.Manifest.Paths {
		if soname.FindString(filepath.Base(path)) == name {
			return p.Root + path
		}
	}
	return ""
}

// StartsCopy describes a unit whose next start would run another copy of an adopted program, or returns "".
func (p Prover) StartsCopy(now unit.State) string {
	if own := p.adoptedNamesake(now.Program); own != "" && !isScript(now.Program) {
		return fmt.Sprintf("%s starts %s, which is another copy of %s", p.Manifest.Unit, now.Program, own)
	}
	return ""
}

// isScript reports whether a program begins with #!. Such a script may be a wrapper around the adopted
// program.
func isScript(program string) bool {
	f, err := os.Open(program)
	if err != nil {
		return false
	}
	defer f.Close()
	var magic [2]byte
	f.Read(magic[:])
	return string(magic[:]) == "#!"
}
