package undo

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// This file covers what dpkg alone does not take back in a downgrade.

// modeOf describes the mode, the owner and the capabilities of a file. It returns "" for a directory or a missing file.
func modeOf(file string) string {
	var stat unix.Stat_t
	if unix.Lstat(file, &stat) != nil || disk.Exists(file+"/") {
		return ""
	}
	mode := fmt.Sprintf("%o %d:%d", stat.Mode&0o7777, stat.Uid, stat.Gid)
	capabilities := make([]byte, 64)
	if n, err := unix.Lgetxattr(file, "security.capability", capabilities); err == nil {
		mode += fmt.Sprintf(" with the capabilities 0x%x", capabilities[:n])
	}
	return mode
}

func modesOf(e apt.Paragraph) (map[string]string, error) {
	files, err := e.Files()
	modes, conffiles := map[string]string{}, e.Conffiles()
	for _, f := range files {
		if mode := modeOf(f.Place); mode != "" && conffiles[f.Path].Default == "" {
			modes[f.Place] = mode
		}
	}
	return modes, err
}

// gatherModes copies the modes of the packages that go back from their installations to an undo.
func gatherModes(p pkgmgr.Patch, k Kept) error {
	all := map[string]map[string]string{}
	for _, d := range k.dirs() {
		modes, err := readJSON[map[string]map[string]string](d.file(keptModes))
		if err != nil {
			return err
		}
		for _, one := range k.updates() {
			if one.Dir == d {
				all[one.Name] = modes[one.Name]
			}
		}
	}
	return writeJSON(p.Dir+keptModes, all)
}

func oldModes(p pkgmgr.Patch) (map[string]map[string]string, error) {
	return readJSON[map[string]map[string]string](p.Dir + keptModes)
}

// ModeWarnings compares the files of reinstalled packages with those before the patch.
func ModeWarnings(p pkgmgr.Patch, changed []model.PackageChange) ([]string, error) {
	modes, err := oldModes(p)
	var found []string
	for _, one := range changed {
		for file, was := range modes[one.Name] {
			if modeOf(file) != was {
				found = append(found, file+" (was "+was+")")
			}
		}
	}
	if len(found) == 0 {
		return nil, err
	}
	slices.Sort(found)
	return []string{"the mode, owner or capabilities differ from before the patch: " + natural.List(found, 5)}, nil
}

// configFunctions are the shell functions for configLines.
const configFunctions = `copy() { cp --archive --no-target-directory --remove-destination "$@"; }
put_back() { [ -e "$1" ] || [ -L "$1" ] || { mkdir -p "${1%/*}" && copy "$2" "$1"; } || finish "the return of $1"; }
note_absent() { [ -e "$1" ] || [ -L "$1" ] || { echo "$1" >>absent; sync absent; }; }
drop() { [ ! -f "$1" ] || [ "$(md5sum <"$1")" != "$2  -" ] || rm "$1"; }
reset() { [ "$(md5sum <"$1")" != "$3  -" ] || { copy "$2" "$1.dpkg-tmp" && sync "$1.dpkg-tmp" && mv "$1.dpkg-tmp" "$1"; } ||
	finish "the return of $1"; }
refill() { [ -s "$1" ] || copy "$2" "$1"; [ -s "$1.dpkg-dist" ] || rm -f "$1.dpkg-dist"; }
`

// configLines returns the shell lines to run before and after the downgrade. They put back the configuration files that
// the patch has rewritten, retired or renamed, and delete those that it has added, unless they were edited since. A repack has an empty
// default for an edited file that the patch retires, which refill keeps out of use.
func (k Kept) configLines(now entries) (before, after string) {
	var known, renamed []string
	for _, one := range k.Packages {
		known = append(known, one.Conffiles...)
	}
	for _, one := range k.updates() {
		since := one.Dir.begun().Add(-time.Nanosecond)
		current := now[one.Name].Conffiles()
		for _, file := range one.Conffiles {
			source := one.Dir.file(keptConfig + file)
			if c, has := current[file]; has && !c.Retired {
				if sum := apt.MD5Sum(file); disk.Exists(source) && sum != apt.MD5Sum(source) && one.Dir.lastWrote(file) {
					before += "reset " + shellword.Join(file, source, sum) + "\n"
				}
				continue
			}
			if !disk.Exists(source) { // dpkg has forgotten that root had deleted it
				before += "note_absent " + shellword.Quote(file) + "\n"
				continue
			}
			renamed = append(renamed, apt.MD5Sum(source))
			for _, suffix := range []string{".dpkg-old", ".dpkg-backup", ".dpkg-bak"} { // these have any edit since the checks
				if disk.ChangedAfter(file+suffix, since) {
					source = file + suffix
				}
			}
			before += "put_back " + shellword.Join(file, source) + "\n"
			after += "refill " + shellword.Join(file, source) + "\n"
		}
		for _, file := range slices.Sorted(maps.Keys(current)) {
			sum := apt.MD5Sum(file)
			if !slices.Contains(known, file) && disk.ChangedAfter(file, since) && (sum == current[file].Default || slices.Contains(renamed, sum)) {
				before += "drop " + shellword.Join(file, sum) + "\n"
			}
		}
	}
	return configFunctions + before, after + `[ ! -e absent ] || xargs -d '\n' -a absent rm -f` + "\n"
}

// lastWrote reports whether the last change of a file was during the work of the package manager. A file of another
// user than root does not count: Redis Sentinel, for example, keeps its votes in such a file.
func (d keptDir) lastWrote(file string) bool {
	var stat unix.Stat_t
	if unix.Stat(file, &stat) != nil || stat.Uid != 0 {
		return false
	}
	ended, err := os.Stat(d.file(keptEnded))
	return err == nil && disk.ChangedAfter(file, d.begun()) && !disk.ChangedAfter(file, ended.ModTime())
}

// ConfigNote names the configuration files that differ from before the patch, or returns "".
func (k Kept) ConfigNote() string {
	var files []string
	for _, one := range k.Packages {
		for _, file := range one.Conffiles {
			if old := one.Dir.file(keptConfig + file); disk.Exists(old) && apt.MD5Sum(old) != apt.MD5Sum(file) {
				files = append(files, file)
			}
		}
	}
	if len(files) == 0 {
		return ""
	}
	return "these files differ from their copies in " + k.Dir.file(keptConfig) + ": " + natural.List(files, 5)
}

// mayPurge reports whether the purge of an added package deletes only its own default configuration. A postrm may delete data.
func (one keptPackage) mayPurge(e apt.Paragraph) bool {
	for file, c := range e.Conffiles() {
		if apt.MD5Sum(file) != c.Default {
			return false
		}
	}
	return len(one.Conffiles) == 0 && !disk.Exists(e.Info("postrm"))
}

// lostFileLines returns shell lines that install a deb again if one of its files is missing. dpkg loses a file that the patch
// has moved to another package, if it takes that package back last.
func lostFileLines(p pkgmgr.Patch, k Kept, now entries) (lines string, err error) {
	modes, err := oldModes(p)
	for _, one := range k.updates() {
		files, _ := now[one.Name].Files() // without a list, every file is tested
		for _, f := range files {
			delete(modes[one.Name], f.Place)
		}
		if gone := slices.Sorted(maps.Keys(modes[one.Name])); len(gone) > 0 {
			lines += "for file in " + shellword.Join(gone...) + `; do [ -e "$file" ] || [ -L "$file" ] || { ` +
				dpkgCommand + " --install " + shellword.Quote(oldDeb(p, one.Name)) + " || finish dpkg; break; }; done\n"
		}
	}
	return lines, err
}

const dpkgCommand = "dpkg --force-confdef --force-confold"

func oldDeb(p pkgmgr.Patch, name string) string {
	return p.Repository() + "/" + strings.ReplaceAll(name, ":", "_") + ".deb"
}
