package surface

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/theseusd/theseus/e2e/released"
)

// addJSONTags adds the JSON field names in the source, which apidiff does not compare. For exported types
// that r promises to keep, the names are listed by type. Other types in api and cmd/theseus may be renamed or
// moved, so their names are listed by directory tree.
func (s Surface) addJSONTags(r released.Release, root string) error {
	return fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata"):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.SkipObjectResolution)
		if err == nil {
			s.addFile(r, path.Dir(name), file)
		}
		return err
	})
}

func (s Surface) addFile(r released.Release, pkg string, file *ast.File) {
	// The code of the recipes is part of the CLI.
	for tree, owner := range map[string]string{"api": "api", "cmd/theseus": "cmd/theseus", "internal/service/recipes": "cmd/theseus"} {
		if strings.HasPrefix(pkg+"/", tree+"/") {
			s.add("json "+owner, jsonNames(file)...)
		}
	}
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.TypeSpec); ok && spec.Name.IsExported() && r.Promises(pkg) {
			if names := jsonNames(spec); len(names) > 0 {
				s.add("json "+pkg+"."+spec.Name.Name, names...)
			}
		}
	}
}

func jsonNames(below ast.Node) (names []string) {
	for node := range ast.Preorder(below) {
		if field, ok := node.(*ast.Field); ok && field.Tag != nil {
			tag := reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json")
			if name, _, _ := strings.Cut(tag, ","); name != "" && name != "-" {
				names = append(names, name)
			}
		}
	}
	return names
}
