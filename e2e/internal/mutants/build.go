package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

//go:embed switch.go.txt
var switchSource string

const overlayFile = workDir + "/overlay.json"

// instrument writes an overlay for the packages that have selected files, and returns the mutants
// of those files. Whole packages are rewritten, so that other selections reuse the build cache.
func instrument(ctx context.Context, o options) ([]*mutant, error) {
	var all []*mutant
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for _, t := range o.targets {
		pkg, err := build.ImportDir(filepath.Join(o.root, t.dir), 0)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(pkg.GoFiles, func(name string) bool { return o.only.MatchString(t.dir + "/" + name) }) {
			continue
		}
		files, mutants, err := rewritePackage(ctx, t, pkg)
		if err != nil {
			return nil, err
		}
		all = append(all, mutants...)
		for name, code := range files {
			to := filepath.Join(o.root, workDir, t.dir, name+".txt")
			overlay.Replace[filepath.Join(pkg.Dir, name)] = to
			if err := writeFile(to, []byte(code)); err != nil {
				return nil, err
			}
		}
	}
	data, err := json.Marshal(overlay)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(m *mutant) bool { return !o.only.MatchString(m.path()) }), writeFile(filepath.Join(o.root, overlayFile), data)
}

// rewritePackage returns the new code by file name, and the mutants in it.
func rewritePackage(ctx context.Context, t target, pkg *build.Package) (map[string]string, []*mutant, error) {
	r := rewriter{target: t, fset: token.NewFileSet(), info: &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}, seen: map[string]int{}}
	imports, err := compiledImports(ctx, r.fset, pkg)
	if err != nil {
		return nil, nil, err
	}
	sources, files := make([][]byte, len(pkg.GoFiles)), make([]*ast.File, len(pkg.GoFiles))
	for i, name := range pkg.GoFiles {
		if sources[i], err = os.ReadFile(filepath.Join(pkg.Dir, name)); err != nil {
			return nil, nil, err
		}
		if files[i], err = parser.ParseFile(r.fset, name, sources[i], parser.SkipObjectResolution); err != nil {
			return nil, nil, err
		}
	}
	if _, err := (&types.Config{Importer: imports}).Check(t.dir, r.fset, files, r.info); err != nil {
		return nil, nil, err
	}
	code := map[string]string{}
	for i, name := range pkg.GoFiles {
		code[name] = r.file(files[i], sources[i])
	}
	code["mutant_switch.go"] = fmt.Sprintf(switchSource, pkg.Name, t.dir, len(r.mutants))
	return code, r.mutants, nil
}

func compiledImports(ctx context.Context, fset *token.FileSet, pkg *build.Package) (types.Importer, error) {
	list, err := goCommand(ctx, pkg.Dir, append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, pkg.Imports...)...)
	exports := map[string]string{}
	for line := range strings.Lines(list) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	return importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }), err
}

func (s suite) binary() string { return filepath.Join(workDir, s.dir, "suite"+s.tags+".test") }

func (s suite) compile(ctx context.Context, root string) error {
	_, err := goCommand(ctx, root, "test", "-c", "-vet=off", "-ldflags=-s -w", "-tags="+s.tags, "-overlay", overlayFile, "-o", s.binary(), "./"+s.dir)
	return err
}

func goCommand(ctx context.Context, dir string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return string(out), nil
}

func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}
