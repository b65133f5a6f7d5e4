package patch

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// currentDir is a link to the directory of the run that has frozen or installed last. A root helper below level 4
// knows only this path, and makes it a directory. That directory cannot move, because apt's files in it name its path.
const currentDir = system.PatchDir + "/current"

// maxRuns limits the disk space that a caller of the root helper can claim.
const maxRuns = 16

var unsafeInName = lazyregexp.New(`[^A-Za-z0-9.-]`)

func frozenFile(p pkgmgr.Patch) string { return p.Dir + "/frozen.json" }

// CurrentRun returns the ID of the run whose list is in currentDir, or "".
func CurrentRun() (string, error) {
	f, err := disk.ReadOptional[host.Frozen](frozenFile(pkgmgr.Patch{Dir: currentDir}))
	return f.Run, err
}

// patch returns the directory of a run, which need not exist. The undo of a failed turn is inside that of its patch.
func (l Local) patch(run string) pkgmgr.Patch {
	run, ofTurn := strings.CutSuffix(run, host.UndoSuffix)
	p := pkgmgr.Patch{Dir: system.PatchDir + "/run-" + unsafeInName.ReplaceAllString(run, "_"), Manager: l.packageManager()}
	if current, _ := CurrentRun(); current == run && disk.IsDir(currentDir) { // a damaged list belongs to no run
		p.Dir = currentDir
	}
	if ofTurn {
		p.Dir += host.UndoSuffix
	}
	if p.IsUndo() {
		return undo.Patch(p)
	}
	return p
}

func makeCurrent(p pkgmgr.Patch) error {
	if disk.IsDir(currentDir) || disk.SameLink(currentDir, p.Dir) || strings.HasSuffix(p.Dir, host.UndoSuffix) {
		return nil
	}
	if err := os.RemoveAll(currentDir); err != nil {
		return err
	}
	return os.Symlink(p.Dir, currentDir)
}

// dirsExcept returns the directories of all runs but those in keep. Call it before waiting for the lock, since keep
// cannot name a run that starts meanwhile.
func (l Local) dirsExcept(keep []string) []string {
	dirs, _ := filepath.Glob(system.PatchDir + "/run-*") // the pattern is valid
	return slices.DeleteFunc(append(dirs, currentDir), func(dir string) bool {
		return !disk.IsDir(dir) || slices.ContainsFunc(keep, func(run string) bool { return l.patch(run).Dir == dir })
	})
}
