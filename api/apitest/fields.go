package apitest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
)

// onlyKnownFields returns an error that lists undescribed fields. A schema allows them, but a generated
// client would drop them.
func (a Answer) onlyKnownFields(of *openapi3.Operation) error {
	described := of.Responses.Status(a.Status)
	if described == nil && a.Status != http.StatusNotModified {
		described = of.Responses.Default()
	}
	if described == nil {
		return nil
	}
	kind := described.Value.Content.Get("application/json")
	var body any
	if kind == nil || kind.Schema == nil || json.Unmarshal(a.Body, &body) != nil {
		return nil
	}
	if unknown := undescribed(kind.Schema, "", body); len(unknown) > 0 {
		slices.Sort(unknown)
		return fmt.Errorf("missing %s", strings.Join(slices.Compact(unknown), ", "))
	}
	return nil
}

func undescribed(s *openapi3.SchemaRef, at string, v any) (unknown []string) {
	switch v := v.(type) {
	case []any:
		items := partsOf(s, func(s *openapi3.Schema) *openapi3.SchemaRef { return s.Items })
		if len(items) == 0 {
			return nil
		}
		for _, element := range v {
			unknown = append(unknown, undescribed(items[0], at+"[]", element)...)
		}
	case map[string]any:
		known := openapi3.Schemas{}
		partsOf(s, func(s *openapi3.Schema) *openapi3.SchemaRef { maps.Copy(known, s.Properties); return nil })
		for name, member := range v {
			if known[name] != nil {
				unknown = append(unknown, undescribed(known[name], at+"."+name, member)...)
			} else if len(known) > 0 {
				unknown = append(unknown, at+"."+name)
			}
		}
	}
	return unknown
}

// partsOf applies get to s and to all schemas that s is composed of.
func partsOf(s *openapi3.SchemaRef, get func(*openapi3.Schema) *openapi3.SchemaRef) (all []*openapi3.SchemaRef) {
	if one := get(s.Value); one != nil {
		all = append(all, one)
	}
	for _, part := range slices.Concat(s.Value.AllOf, s.Value.OneOf) {
		all = append(all, partsOf(part, get)...)
	}
	return all
}
