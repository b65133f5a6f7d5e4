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
	"slices"
	"strings"
)

// addJSONTags adds the JSON field names in the source, which apidiff does not compare. For exported types
// of a package that listsTypes, the names are listed by type. Other types in api and cmd/theseus may be renamed or
// moved, so their names are listed by directory tree.
func (s Surface) addJSONTags(root string) error {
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
		if err != nil {
			return err
		}
		pkg := path.Dir(name)
		s.addFile(pkg, file)
		for node := range ast.Preorder(file) {
			spec, isType := node.(*ast.TypeSpec)
			if !isType || !spec.Name.IsExported() || !listsTypes(pkg) {
				continue
			}
			if names := jsonNames(spec); len(names) > 0 {
				s.add("json "+pkg+"."+spec.Name.Name, names...)
			}
		}
		return nil
	})
}

// listsTypes reports whether the exported types of a package may be stored, or be part of the API.
func listsTypes(pkg string) bool {
	parts := strings.Split(pkg, "/")
	return parts[0] != "cmd" && parts[0] != "e2e" && !slices.Contains(parts, "internal")
}

func (s Surface) addFile(pkg string, file *ast.File) {
	// The recipes and the view of a run are part of the CLI.
	owners := map[string]string{"api": "api", "cmd/theseus": "cmd/theseus", "host/recipe": "cmd/theseus",
		"upgrader/report/view": "cmd/theseus"}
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
