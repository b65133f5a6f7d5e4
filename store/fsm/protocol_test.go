package fsm

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/drawn"
)

// A command is described by the comment of its constant, or else by that of its body's type.
func TestProtocolDoc_ListsEveryCommand(t *testing.T) {
	comments, rows := declarationComments(t), ops()
	var page strings.Builder
	page.WriteString("\n| command | from level | body | comment |\n|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		row := rows[name]
		if row.since != "" {
			continue
		}
		body := strings.TrimPrefix(reflect.TypeOf(row.sample).String(), "fsm.")
		comment := cmp.Or(comments[strconv.Quote(string(name))], comments[body])
		level := ""
		if row.level > 0 {
			level = strconv.Itoa(row.level)
		}
		fmt.Fprintf(&page, "| `%s` | %s | `%s` | %s |\n", name, level, body, new(doc.Package).Synopsis(comment))
	}
	drawn.Check(t, "../../docs/dev/log-commands.md", "store/fsm", page.String()+"\n")
}

// declarationComments returns the comments of this package's types by name, and of its Op constants by quoted value.
func declarationComments(t *testing.T) map[string]string {
	t.Helper()
	comments := map[string]string{}
	paths, _ := filepath.Glob("*.go") // the pattern is valid
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok {
				addDeclarationComments(comments, group)
			}
		}
	}
	return comments
}

func addDeclarationComments(comments map[string]string, group *ast.GenDecl) {
	var above string // the comment above a group describes none of its members
	if len(group.Specs) == 1 {
		above = group.Doc.Text()
	}
	for _, spec := range group.Specs {
		switch s := spec.(type) {
		case *ast.TypeSpec:
			comments[s.Name.Name] = cmp.Or(s.Doc.Text(), above)
		case *ast.ValueSpec:
			if fmt.Sprint(s.Type) != "Op" || len(s.Values) != 1 {
				continue
			}
			if value, ok := s.Values[0].(*ast.BasicLit); ok {
				comments[value.Value] = cmp.Or(s.Doc.Text(), s.Comment.Text(), above)
			}
		}
	}
}
