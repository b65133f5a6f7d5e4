package instance

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file proves that a service runs its current tree. The reported version cannot prove it, because a
// patch may keep the version.

var (
	// interpreter matches the names of interpreters. The working directory may be the only sign of which code
	// they have loaded.
	interpreter = lazyregexp.New(`^(python|pypy|node|bun|deno|ruby|perl|php|java|dotnet|mono|beam|lua|tclsh|uwsgi)`)
	script      = lazyregexp.New(`\.(py|pyz|[cm]?js|ts|rb|pl|php|sh|lua|tcl|jar|war|dll|beam)$`)
)

// Prover compares the files that processes use with one tree.
type Prover struct {
	records.Service
	records.Tree
	inTree string   // the tree's real directory
	Trees  string   // the real directory of all trees
	places []string // the adopted paths, both as written and with their parents' symlinks resolved
	treeOf func(file string) string
}

func NewProver(s records.Service, t records.Tree) Prover {
	p := Prover{Service: s, Tree: t, inTree: disk.RealPlace(s.TreeDir(t.Image)), Trees: filepath.Dir(disk.RealPlace(s.TreeDir(t.Image)))}
	p.treeOf = TreeFinder(s)
	for _, path := range t.Manifest.Paths {
		place := disk.RealPlace(s.Root + path)
		p.places = append(p.places, s.Root+path, place)
	}
	return p
}

func (p Prover) Adopted(file string) bool {
	return slices.ContainsFunc(p.places, func(place string) bool {
		return tree.Within(file, place) || strings.HasPrefix(file, records.Spare(place)) // include the original files at their temporary names
	})
}

// InCurrent reports whether a file belongs to the tree. If the tree is the copy that the adoption made, the
// originally installed files count too, wherever the adoption has moved them.
func (p Prover) InCurrent(u proc.Use) bool {
	if u.Kind == proc.Argument && (p.Adopted(u.Path) || p.Adopted(disk.RealPlace(u.Path))) {
		return true
	}
	inOtherTree := p.treeOf(u.Path) != ""
	return tree.Within(u.Path, p.inTree) || p.Baseline && !inOtherTree && (p.Adopted(u.Path) || tree.Within(u.Path, p.Trees))
}

// InEarlier reports whether a file belongs to another tree, or was replaced by a link to this tree.
func (p Prover) InEarlier(u proc.Use) bool {
	replaced := slices.ContainsFunc(p.places, func(place string) bool { return tree.Within(u.Path, records.ReplacedFile(place)) })
	return (tree.Within(u.Path, p.Trees) || p.Adopted(u.Path) || replaced) && u.Kind != proc.Argument && !p.InCurrent(u)
}

// IsCode reports whether a file is a program or a script.
func IsCode(file string) bool {
	info, err := os.Stat(file)
	return script.MatchString(file) || err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

// Proof checks whether a unit's processes run the tree. stale names a process that runs an earlier tree.
// unproven says why no process is known to run any tree.
func Proof(s records.Service, t records.Tree, now unit.State) (stale, unproven string) {
	p, name, native, server := NewProver(s, t), t.Manifest.Unit, false, 0
	isStale := func(u proc.Use) string {
		return fmt.Sprintf("%s in %s, which is not in the current tree %s", u, name, s.TreeDir(t.Image))
	}
	for _, pid := range now.Processes {
		program := proc.Executable(pid)
		if p.InEarlier(program) {
			return isStale(program), ""
		}
		if !native && p.InCurrent(program) {
			native, server = true, pid
		}
	}
	// Accept a unit that runs an adopted image archive: a container's processes show only podman's copy of
	// the image.
	if image := recipe.ImageArchive(now.Args); image != "" && p.Adopted(image) {
		return "", ""
	}
	if len(now.Processes) > 0 {
		if other, own := p.shadow(now.Processes[0]); other != "" {
			return "", fmt.Sprintf("%s looks for its code in %s, which is another copy of %s", name, other, own)
		}
	}
	// A process that started before the adoption still shows an adopted link's target under the target's own
	// name.
	native = native || t.Baseline && p.InCurrent(proc.Use{Kind: proc.Argument, Path: now.Program})
	uses := proc.Mappings(server)
	if !native {
		for _, pid := range now.Processes[:min(len(now.Processes), 16)] {
			uses = append(uses, proc.Uses(pid)...)
		}
	}
	if i := slices.IndexFunc(uses, p.InEarlier); i >= 0 {
		return isStale(uses[i]), ""
	}
	if why := p.loadedCopy(uses); why != "" || native {
		return "", why
	}
	return "", p.unproven(uses, now.Program)
}

// Trace looks for evidence that a process runs adopted files. It returns the use of a file that shows this,
// and whether that file is code. For an interpreter, any use of an adopted path counts, and so does a working
// directory that is the parent of one.
func (p Prover) Trace(uses []proc.Use) (found proc.Use, code bool) {
	ours := func(u proc.Use) bool { return p.InCurrent(u) || p.InEarlier(u) }
	for _, u := range uses {
		if ours(u) && (u.Kind == proc.Program || u.Kind == proc.Mapped || IsCode(u.Path)) {
			return u, true
		}
	}
	if !slices.ContainsFunc(uses, interprets) {
		return found, false
	}
	for _, u := range uses {
		above := func(place string) bool {
			return u.Kind == proc.Directory && u.Path != "/" && filepath.Dir(place) == u.Path
		}
		if ours(u) || slices.ContainsFunc(p.places, above) {
			return u, false
		}
	}
	return found, false
}

func interprets(u proc.Use) bool {
	return u.Kind == proc.Program && interpreter.MatchString(filepath.Base(u.Path))
}

// unproven checks a unit whose programs are all outside the tree, such as an interpreter. It returns why the
// unit cannot be shown to run the adopted files, or "".
func (p Prover) unproven(uses []proc.Use, execStart string) string {
	trace, code := p.Trace(uses)
	for _, u := range uses {
		if u.Kind == proc.Program || u.Kind == proc.Argument && !code && IsCode(u.Path) {
			if own := p.adoptedNamesake(u.Path); own != "" {
				return fmt.Sprintf("%s in %s, which is another copy of %s", u, p.Manifest.Unit, own)
			}
		}
	}
	switch {
	case trace.Path != "" || slices.ContainsFunc(uses, interprets) && p.InCurrent(proc.Use{Kind: proc.Argument, Path: execStart}):
		return ""
	case len(uses) == 0:
		return p.Manifest.Unit + " has no process"
	}
	return fmt.Sprintf("%s runs none of the adopted files (%s)", p.Manifest.Unit, uses[0])
}

// TreeProcess is a process that runs a program of any tree.
type TreeProcess struct {
	proc.Use
	Started uint64
}

// Processes returns the processes of a service without a unit.
func (p Prover) Processes() (all []TreeProcess) {
	for _, pid := range proc.All() {
		program := proc.Executable(pid)
		if !tree.Within(program.Path, p.Trees) && !p.Adopted(program.Path) || proc.Variable(pid, "THESEUS_SERVICE") != "" {
			continue // skip unrelated processes, and the manifest's commands, which have THESEUS_SERVICE set
		}
		if started := proc.Started(pid); started != 0 {
			all = append(all, TreeProcess{program, started})
		}
	}
	return all
}

// oldestProcess identifies a service without a unit by the oldest process that runs a program of its tree. If
// all of its processes run an earlier tree, stale names one of them.
func oldestProcess(s records.Service, t records.Tree) (process, stale string) {
	p, oldest := NewProver(s, t), uint64(0)
	for _, one := range p.Processes() {
		switch {
		case p.InEarlier(one.Use):
			stale = fmt.Sprintf("%s, which is not in the current tree %s", one.Use, s.TreeDir(t.Image))
		case oldest == 0 || one.Started < oldest:
			oldest, process = one.Started, strconv.Itoa(one.PID)+"@"+strconv.FormatUint(one.Started, 10)
		}
	}
	if process != "" {
		return process, ""
	}
	return "", stale
}
