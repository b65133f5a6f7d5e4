package undo

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// A patch may take several installations, as when it goes on after a failure. A host keeps those of two patches.

const (
	// historyFile lists the host's installations, the newest first. It outlasts their old versions.
	historyFile = system.PatchDir + "/installations.json"
	maxHistory  = 64
	// maxKept limits the installations of the two patches, and so the disk space that a caller of the root helper can claim.
	maxKept = 16

	// The files of a patch that has not begun.
	lineageFile    = "lineage.json"
	rotationScript = "rotate.sh" // vacates KeptDir
)

// installation is an entry of historyFile.
type installation struct {
	host.Lineage
	Run     string                `json:"run"`
	At      time.Time             `json:"at"`
	Changes []model.PackageChange `json:"changes"`
}

// NoteLineage records the patch to which the installation of a run will belong.
func NoteLineage(p pkgmgr.Patch, run string, l host.Lineage) error {
	return writeJSON(p.File(lineageFile), installation{Lineage: l, Run: run})
}

// belongsTo reports whether an installation is a part of a patch. The ID of a repeated run has a suffix.
func (k Kept) belongsTo(patch string) bool {
	return k.patchID() == patch || k.Patch == "" && strings.HasPrefix(k.Run, patch+"-")
}

func (k Kept) patchID() string { return cmp.Or(k.Patch, k.Run) }

func keptDirs() (all []keptDir) {
	dirs, _ := filepath.Glob(KeptDir + "*") // the pattern is valid
	for _, dir := range dirs {
		all = append(all, keptDir(strings.TrimPrefix(dir, KeptDir)))
	}
	return slices.DeleteFunc(all, func(d keptDir) bool { return d != "" && !strings.HasPrefix(string(d), earlierSuffix) })
}

// earlierSuffix is followed by a serial number of a fixed width.
const earlierSuffix = "-earlier-"

// readKept returns the installations with old versions, the newest first. Root gives up all of them by deleting KeptDir.
// After an error, it still returns the undamaged ones.
func readKept() (all []Kept, failed error) {
	dirs := keptDirs()
	if len(dirs) == 0 || dirs[0] != "" {
		return nil, nil
	}
	slices.Reverse(dirs[1:])
	for _, d := range dirs {
		if k, err := d.read(); err != nil {
			failed = err
		} else if k.Run != "" {
			all = append(all, k)
		}
	}
	return all, failed
}

// DeleteKept deletes all old versions.
func DeleteKept() error {
	for _, d := range keptDirs() {
		if err := os.RemoveAll(d.file("")); err != nil {
			return err
		}
	}
	return nil
}

// withGone adds the installations whose old versions the host no longer has, or has never kept.
func withGone(kept []Kept, history []installation) (all []Kept) {
	for _, past := range history {
		if i := slices.IndexFunc(kept, func(k Kept) bool { return k.Run == past.Run }); i >= 0 {
			all = append(all, kept[:i+1]...)
			kept = kept[i+1:]
			continue
		}
		k := Kept{Run: past.Run, Patch: past.Patch, Begun: past.At}
		for _, one := range past.Changes {
			k.Packages = append(k.Packages, keptPackage{PackageChange: one, Stays: "the host no longer has the old version"})
		}
		all = append(all, k)
	}
	return append(all, kept...)
}

// PlanRotation records an installation that is about to begin, and chooses the old versions that it replaces.
func PlanRotation(p pkgmgr.Patch, installed pkgmgr.Versions, changes []model.PackageChange) error {
	if p.IsUndo() || p.Begun() && disk.Exists(p.File(rotationScript)) {
		return nil
	}
	next, err := readJSON[installation](p.File(lineageFile))
	if err != nil {
		return err
	}
	for _, one := range slices.DeleteFunc(p.Remaining(installed, changes), installed.Has) {
		one.From = installed[one.Name]
		next.Changes = append(next.Changes, one)
	}
	kept, _ := readKept() // a damaged record must not prevent a patch
	if next.Run != "" {   // an older theseusd names no patch
		if err := remember(next, kept); err != nil {
			return err
		}
	}
	k, err := readJSON[Kept](p.File("kept") + KeptRecord)
	if err != nil || k.Run == "" {
		return err
	}
	k.Patch = next.Patch
	if err := writeJSON(p.File("kept")+KeptRecord, k); err != nil {
		return err
	}
	return durable.WriteBytes(p.File(rotationScript), 0o600, []byte(rotationLines(retained(kept, next.Lineage, installed))))
}

// remember adds an installation to historyFile. A new file begins with the installation that release 1.4 has kept.
func remember(next installation, kept []Kept) error {
	history, _ := readJSON[[]installation](historyFile) // a damaged file is replaced
	if len(history) == 0 && len(kept) > 0 {
		first := installation{Run: kept[0].Run, At: kept[0].Begun}
		for _, one := range kept[0].Packages {
			first.Changes = append(first.Changes, one.PackageChange)
		}
		history = append(history, first)
	}
	next.At = time.Now()
	history = slices.DeleteFunc(history, func(past installation) bool { return past.Run == next.Run })
	history = slices.Insert(history, 0, next)
	return writeJSON(historyFile, history[:min(len(history), maxHistory)])
}

// retained returns the directories that outlast a new installation: those of its own patch and of one other, unless they are undone.
func retained(kept []Kept, l host.Lineage, installed pkgmgr.Versions) (dirs []keptDir) {
	if l.Patch == "" { // an older theseusd can undo only the last installation
		return nil
	}
	kept = inEffect(kept, installed)
	candidates := slices.Clone(l.Baking)
	for _, k := range kept {
		candidates = append(candidates, k.patchID())
	}
	other := slices.IndexFunc(candidates, func(id string) bool {
		return slices.ContainsFunc(kept, func(k Kept) bool { return k.belongsTo(id) && !k.belongsTo(l.Patch) })
	})
	for _, k := range kept {
		if k.belongsTo(l.Patch) || other >= 0 && k.belongsTo(candidates[other]) {
			dirs = append(dirs, k.Dir)
		}
	}
	return dirs[:min(len(dirs), maxKept-1)]
}

// inEffect returns the installations that are not wholly undone.
func inEffect(kept []Kept, installed pkgmgr.Versions) (all []Kept) {
	versions := maps.Clone(installed) // as they were after k
	for _, k := range kept {
		if slices.ContainsFunc(k.Packages, func(one keptPackage) bool { return versions[one.Name] != one.From }) {
			all = append(all, k)
		}
		for _, one := range k.Packages {
			versions[one.Name] = one.From
		}
	}
	return all
}

// rotationLines returns shell lines that may be repeated after a power cut.
func rotationLines(retain []keptDir) (lines string) {
	var serial int
	for _, d := range keptDirs() {
		serial, _ = strconv.Atoi(strings.TrimPrefix(string(d), earlierSuffix)) // KeptDir counts as 0
		if !slices.Contains(retain, d) {
			lines += "rm -rf " + shellword.Quote(d.file("")) + "\n"
		}
	}
	lines += "rm -rf " + KeptDir + keptReserve + "\n"
	return lines + fmt.Sprintf("[ ! -d %s ] || mv -T %[1]s %[1]s%s%09d\n", KeptDir, earlierSuffix, serial+1)
}
