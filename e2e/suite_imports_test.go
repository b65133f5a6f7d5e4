package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// mayImport lists the other top-level folders that each one may import. Every package
// may also import its own folder and internal. Test files are not checked.
var mayImport = map[string][]string{
	"e2e":      {"client", "model"},
	"cmd":      {".", "api", "upgrader", "cluster", "store", "staging", "client", "model"},
	"internal": {"store", "staging", "model"},
	"api":      {"upgrader", "cluster", "store", "model"},
	"upgrader": {"store", "staging", "model"},
	"cluster":  {"store", "model"},
	"store":    {"model"},
	"staging":  {"model"},
	"client":   {"model"},
	"model":    {},
	"examples": {},
	".":        {},
}

func TestImportDirection(t *testing.T) {
	t.Parallel()
	list := must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-e", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./..."))
	seen := map[string]bool{}
	for line := range strings.Lines(list) {
		paths := strings.Fields(line)
		from, _ := topFolder(paths[0])
		seen[from] = true
		allowed, known := mayImport[from]
		if !known {
			t.Errorf("%s: mayImport has no row for the folder %s", paths[0], from)
			continue
		}
		for _, imported := range paths[1:] {
			if to, ours := topFolder(imported); ours && to != from && to != "internal" && !slices.Contains(allowed, to) {
				t.Errorf("%s must not import %s", paths[0], imported)
			}
		}
	}
	for folder := range mayImport {
		if !seen[folder] {
			t.Errorf("go list found no package in %s", folder)
		}
	}
}

// Decoders for the sources of a service package belong in the CLI: members never read such files.
func TestDaemon_DoesNotImportPackageBuilder(t *testing.T) {
	t.Parallel()
	linked := strings.Fields(must[string](t)(lab.Output(t.Context(), builder.Root(), nil, "go", "list", "-deps", "./cmd/theseusd")))
	for _, path := range []string{"github.com/theseusd/theseus/internal/service/pack", "github.com/ulikunitz/xz", "github.com/klauspost/compress/zstd"} {
		if slices.Contains(linked, path) {
			t.Errorf("theseusd links %s", path)
		}
	}
}

// topFolder returns the top-level folder of an import path, and whether the path is in this module.
func topFolder(importPath string) (folder string, ours bool) {
	rest, ours := strings.CutPrefix(importPath+"/.", "github.com/theseusd/theseus/")
	folder, _, _ = strings.Cut(rest, "/")
	return folder, ours
}
