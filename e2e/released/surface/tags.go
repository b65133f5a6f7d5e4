package surface

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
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
	declared := map[string]*ast.TypeSpec{} // by the last element of the package's path, and the name
	promised := map[*ast.TypeSpec]string{} // with the package's path, and the name
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata"):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		pkg := path.Dir(name)
		s.addFile(pkg, file)
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.TypeSpec); ok && spec.Name.IsExported() {
				declared[path.Base(pkg)+"."+spec.Name.Name] = spec
				if r.Exports(pkg) {
					promised[spec] = pkg + "." + spec.Name.Name
				}
			}
		}
		return nil
	})
	for spec, name := range promised {
		if other, ok := spec.Type.(*ast.SelectorExpr); ok && !spec.Assign.IsValid() { // it has the fields of another package's type
			spec = cmp.Or(declared[types.ExprString(other)], spec)
		}
		if names := jsonNames(spec); len(names) > 0 {
			s.add("json "+name, names...)
		}
	}
	return err
}

func (s Surface) addFile(pkg string, file *ast.File) {
	// The recipes and the view of a run are part of the CLI.
	owners := map[string]string{"api": "api", "cmd/theseus": "cmd/theseus", "internal/service/recipes": "cmd/theseus",
		"internal/runview": "cmd/theseus"}
	for tree, owner := range owners {
		if strings.HasPrefix(pkg+"/", tree+"/") {
			s.add("json "+owner, jsonNames(file)...)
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
