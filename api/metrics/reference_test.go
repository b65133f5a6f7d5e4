package metrics

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The list is read from the source, because no single scrape has all metrics.
func TestReference(t *testing.T) {
	const path = "../../docs/reference/metrics.md"
	helps := helpTexts(t)
	table := "\n| metric | meaning |\n|---|---|\n"
	for _, name := range slices.Sorted(maps.Keys(helps)) {
		table += fmt.Sprintf("| `%s` | %s |\n", name, helps[name])
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	intro, got, found := strings.Cut(string(page), "-update -->\n")
	if !found {
		t.Fatalf("%s has no generated section", path)
	}
	if *update {
		if err := os.WriteFile(path, []byte(intro+"-update -->\n"+table), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(table, got); diff != "" {
		t.Errorf("%s is out of date (run with -update):\n%s", path, diff)
	}
}

var (
	metricName = regexp.MustCompile(`^[a-z_]+$`)
	helpText   = regexp.MustCompile(`^[A-Z].*\.$`)
)

// helpTexts returns the help of each metric. In the source a name is followed by its help: as arguments, as the
// values of one declaration, or as fields.
func helpTexts(t *testing.T) map[string]string {
	t.Helper()
	helps := map[string]string{}
	paths, _ := filepath.Glob("*.go") // the pattern is valid
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		constants := map[string]string{}
		for node := range ast.Preorder(file) {
			texts := textsIn(node, constants)
			for i := 1; i < len(texts); i++ {
				if metricName.MatchString(texts[i-1]) && helpText.MatchString(texts[i]) {
					helps["theseus_"+strings.TrimPrefix(texts[i-1], "theseus_")] = texts[i]
				}
			}
		}
	}
	return helps
}

// textsIn returns the strings that a node lists, with "" for other expressions. It records declared strings in constants.
func textsIn(node ast.Node, constants map[string]string) (texts []string) {
	var list []ast.Expr
	switch n := node.(type) {
	case *ast.CallExpr:
		list = n.Args
	case *ast.CompositeLit:
		list = n.Elts
	case *ast.ValueSpec:
		list = n.Values
		for i, value := range n.Values {
			constants[n.Names[i].Name] = textOf(value, constants)
		}
	}
	for _, e := range list {
		texts = append(texts, textOf(e, constants))
	}
	return texts
}

func textOf(e ast.Expr, constants map[string]string) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // a number gives ""
		return text
	case *ast.Ident:
		return constants[e.Name]
	case *ast.KeyValueExpr:
		return textOf(e.Value, constants)
	}
	return ""
}
