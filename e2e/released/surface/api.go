package surface

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
)

// pathVariable matches a variable of a route. Clients do not see its name.
var pathVariable = regexp.MustCompile(`\{\w+\}`)

// addAPI adds each route with its parameters, and the JSON fields of its request and responses. The tests of
// package api check that the OpenAPI description matches the server.
func (s Surface) addAPI(root string) error {
	doc, err := openapi3.NewLoader().LoadFromFile(filepath.Join(root, "api", "openapi.yaml"))
	if err != nil {
		return err
	}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			route := method + " " + pathVariable.ReplaceAllString(path, "{}")
			s.add("route " + route)
			for _, p := range slices.Concat(item.Parameters, op.Parameters) {
				if p.Value.In != openapi3.ParameterInPath {
					s.add("route "+route, p.Value.In+"="+p.Value.Name)
				}
			}
			if op.RequestBody != nil {
				s.addBody("request "+route, op.RequestBody.Value.Content)
			}
			for status, answer := range op.Responses.Map() {
				if strings.HasPrefix(status, "2") {
					s.addBody("answer "+route, answer.Value.Content)
				} else {
					s.addBody("error", answer.Value.Content)
				}
			}
		}
	}
	return nil
}

func (s Surface) addBody(subject string, content openapi3.Content) {
	for _, media := range content {
		if names := fields(media.Schema, "", nil); len(names) > 0 {
			s.add(subject, names...)
		}
	}
}

// fields returns the dotted paths of the properties below a schema. within lists the enclosing schemas, to
// stop recursion.
func fields(ref *openapi3.SchemaRef, prefix string, within []*openapi3.Schema) (names []string) {
	if ref == nil || slices.Contains(within, ref.Value) {
		return nil
	}
	schema := ref.Value
	within = append(within, schema)
	for name, property := range schema.Properties {
		names = append(names, prefix+name)
		names = append(names, fields(property, prefix+name+".", within)...)
	}
	for _, part := range slices.Concat(schema.AllOf, schema.OneOf, schema.AnyOf, openapi3.SchemaRefs{schema.Items, schema.AdditionalProperties.Schema}) {
		names = append(names, fields(part, prefix, within)...)
	}
	return names
}
