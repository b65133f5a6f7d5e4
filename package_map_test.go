package theseus

import (
	"fmt"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/drawn"
)

func TestPackageMap(t *testing.T) {
	var page strings.Builder
	for _, top := range []string{"cmd", "api", "upgrader", "host", "cluster", "store", "staging", "client", "model", "internal", "e2e"} {
		fmt.Fprintf(&page, "\n## %s\n\n| package | job |\n|---|---|\n", top)
		jobs := packageJobs(t, top)
		for _, dir := range slices.Sorted(maps.Keys(jobs)) {
			fmt.Fprintf(&page, "| `%s` | %s |\n", dir, jobs[dir])
		}
	}
	drawn.Check(t, "docs/dev/packages.md", "the package comments", page.String()+"\n")
}

// packageJobs returns the first sentence of each package comment below top, by directory. It drops the words "Package NAME".
func packageJobs(t *testing.T, top string) map[string]string {
	t.Helper()
	jobs := map[string]string{}
	err := filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == "testdata":
			return fs.SkipDir
		case filepath.Ext(path) != ".go":
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		words := strings.SplitN(new(doc.Package).Synopsis(file.Doc.Text()), " ", 3)
		if len(words) == 3 && slices.Contains([]string{"Package", "Command"}, words[0]) {
			jobs[filepath.Dir(path)] = words[2]
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return jobs
}
