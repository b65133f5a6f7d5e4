package instance

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
)

// This file refuses the migrations that need root on a host where Theseus lacks it.

const needsRoot = "install the root helper, which the deb and the rpm of Theseus have"

func hardFinding(what, remedy string) model.Finding {
	return model.Finding{Name: service.FindingCommands, Severity: model.Hard, What: what, Remedy: remedy}
}

// MigrationFindings returns the reasons why a tree's migrations would run old code here, or with the wrong groups.
func (r Runner) MigrationFindings(ctx context.Context, next records.Tree) (found []model.Finding, err error) {
	m := next.Manifest
	if len(m.Migrations) == 0 {
		return nil, nil
	}
	if m.Unit != "" {
		e, err := unitNamed(m.Unit).Execution(ctx)
		if err != nil {
			return nil, err
		}
		if err := shell.CheckGroups(e.Group, e.Groups); err != nil {
			what := fmt.Sprintf("migrations run with the groups of %s, and %v", m.Unit, err)
			found = append(found, hardFinding(what, needsRoot))
		}
	}
	cause := child.CheckView()
	if cause == nil {
		return found, nil
	}
	old, err := r.oldPathsOf(next)
	if err != nil {
		return nil, err
	}
	for _, migration := range m.Migrations {
		if migration.Phase != model.Expand && migration.Phase != model.Offline {
			continue
		}
		use, remedy := old.useBy(migration)
		if use == "" {
			use, remedy = old.useByEnvironment(ctx, r, m), needsRoot
		}
		if use != "" {
			found = append(found, hardFinding(fmt.Sprintf("the migration %s would run the old version: %s, and only "+
				"root can show it the new one there (%v)", migration.Name, use, cause), remedy))
		}
	}
	return found, nil
}

// oldPaths are the host paths of a release's services that still lead to another version.
type oldPaths struct {
	paths   []string
	root    string
	newTree string
}

func (r Runner) oldPathsOf(next records.Tree) (oldPaths, error) {
	old := oldPaths{root: r.service.Root, newTree: r.service.FilesOf(next)}
	release, err := releaseOf(r.service, next)
	for _, one := range release {
		if !one.current {
			old.paths = append(old.paths, one.tree.Manifest.Paths...)
		}
	}
	return old, err
}

// useBy describes how the commands of a migration use an old path, and gives the remedy; or returns "".
func (o oldPaths) useBy(m manifest.Migration) (use, remedy string) {
	for _, line := range []string{m.Run, m.Check, m.Undo} {
		if own := o.namedIn(line); own != "" {
			return "it names " + own, "write $THESEUS_NEW" + own + ", or " + needsRoot
		}
		for _, program := range shell.Programs(line) {
			if i := slices.IndexFunc(o.paths, func(own string) bool { return isOnPath(own, program) }); i >= 0 {
				return "it calls " + o.paths[i], "write $THESEUS_NEW" + o.paths[i] + ", or " + needsRoot
			}
		}
		for _, script := range (manifest.MigrationCommand{Text: line}).NewPrograms() {
			if own := o.namedIn(interpreterOf(o.newTree + script)); own != "" {
				return "the first line of " + script + " names " + own,
					"name the interpreter below $THESEUS_NEW in the command, or " + needsRoot
			}
		}
	}
	return "", ""
}

// useByEnvironment describes how the commands' variables lead to an old path, or returns "".
func (o oldPaths) useByEnvironment(ctx context.Context, r Runner, m manifest.Service) string {
	env, _ := r.environment(ctx, m) // MissingPrograms reports the error
	for _, pair := range env {
		key, value, _ := strings.Cut(pair, "=")
		if own := o.namedIn(value); own != "" && slices.Contains(searchPaths, key) {
			return key + " names " + own
		}
	}
	if !m.UnitEnvironment {
		return ""
	}
	sources, _ := unitNamed(m.Unit).Environment(ctx)
	for _, f := range sources.Files {
		if slices.ContainsFunc(o.paths, func(own string) bool { return tree.Within(f.Pattern, o.root+own) }) {
			return "its variables come from " + f.Pattern
		}
	}
	return ""
}

// searchPaths are the variables by which programs find their code.
var searchPaths = []string{"PATH", "LD_LIBRARY_PATH", "PYTHONPATH", "PYTHONHOME", "VIRTUAL_ENV", "NODE_PATH",
	"CLASSPATH", "PERL5LIB", "RUBYLIB", "GEM_HOME", "GEM_PATH", "BUNDLE_GEMFILE"}

// namedIn returns an old path that begins a word of a text, also after $THESEUS_ROOT; or "".
func (o oldPaths) namedIn(text string) string {
	text = treeVariable.ReplaceAllString(text, "tree")
	text = rootVariable.ReplaceAllLiteralString(text, o.root)
	for _, own := range o.paths {
		if len(pathsBelow(text, o.root+own)) > 0 {
			return own
		}
	}
	return ""
}

// pathsBelow returns the absolute paths in a text that are dir, or lie below it.
func pathsBelow(text, dir string) (paths []string) {
	for _, match := range absolutePath.FindAllStringSubmatch(text, -1) {
		if file := path.Clean(match[1]); tree.Within(file, dir) {
			paths = append(paths, file)
		}
	}
	return paths
}

var (
	absolutePath = lazyregexp.New(`(?:^|[^\w./@+~-])(?:-\w)?(/[\w./@+~-]+)`)
	treeVariable = lazyregexp.New(`\$\{?THESEUS_(NEW|OLD|BACKUP)\}?"*`)
	rootVariable = lazyregexp.New(`\$\{?THESEUS_ROOT\}?"*`)
)

// isOnPath reports whether sh may find a file by the name of a program.
func isOnPath(file, program string) bool {
	return path.Base(file) == program && strings.HasSuffix(path.Dir(file), "bin")
}

// interpreterOf returns the first line of a script, or "".
func interpreterOf(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return "" // the build has refused a missing program
	}
	defer f.Close()
	line, _ := bufio.NewReader(f).ReadSlice('\n')
	if !strings.HasPrefix(string(line), "#!") {
		return ""
	}
	return string(line)
}
