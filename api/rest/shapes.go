package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// insideKey marks an in-process request.
type insideKey struct{}

// WithinProcess marks ctx as that of an in-process request.
func WithinProcess(ctx context.Context) context.Context {
	return context.WithValue(ctx, insideKey{}, true)
}

// Inside reports whether r is an in-process request. One from the network never is.
func Inside(r *http.Request) bool { return r.Context().Value(insideKey{}) != nil }

// Shapes returns the JSON type of each field in the responses to reads, by route and field path:
// "/api/v3/info.version" is "string". It omits values and user-defined keys. It makes in-process requests,
// and is safe to call repeatedly.
func (s *Router) Shapes(ctx context.Context) (map[string]string, error) {
	shapes := map[string]string{}
	for _, one := range s.Routes() {
		if one.Method != http.MethodGet || strings.ContainsAny(one.Path, "{*") || one.Endpoint.costly || one.Endpoint.shapeless {
			continue
		}
		if err := s.shapeOf(ctx, one.Path, shapes); err != nil {
			return shapes, err
		}
	}
	return shapes, nil
}

// shapeOf adds one route's shape, if the route responds successfully with JSON.
func (s *Router) shapeOf(ctx context.Context, path string, shapes map[string]string) error {
	r, err := http.NewRequestWithContext(WithinProcess(ctx), http.MethodGet, path, http.NoBody)
	if err != nil {
		return fmt.Errorf("read %s from this member: %w", path, err)
	}
	w := &memoryResponse{header: http.Header{}}
	s.ServeHTTP(w, r)
	if w.status == http.StatusServiceUnavailable {
		return fmt.Errorf("read %s from this member: it cannot answer now: %s", path, bytes.TrimSpace(w.body.Bytes()))
	}
	var body any
	if w.status != http.StatusOK || w.header.Get("Content-Type") != jsonKind || json.Unmarshal(w.body.Bytes(), &body) != nil {
		return nil
	}
	addShape(shapes, path, body)
	return nil
}

// addShape adds the types of v and its children. If a field has different types in different elements of a
// list, all of those types are recorded.
func addShape(shapes map[string]string, at string, v any) {
	kind := "null"
	switch v := v.(type) {
	case bool:
		kind = "bool"
	case float64:
		kind = "number"
	case string:
		kind = "string"
	case []any:
		kind = "list"
		for _, element := range v {
			addShape(shapes, at+"[]", element)
		}
	case map[string]any:
		kind = "object"
		for name, member := range v {
			if !hasDynamicKeys(name) {
				addShape(shapes, at+"."+name, member)
			}
		}
	}
	if before := shapes[at]; before == "" || before == "null" {
		shapes[at] = kind
	} else if kind != "null" && before != kind {
		shapes[at] = "mixed"
	}
}

// hasDynamicKeys reports whether a field's keys are user-defined or transient.
func hasDynamicKeys(name string) bool { return slices.Contains([]string{"Params", "Meta"}, name) }

// memoryResponse records a response in memory.
type memoryResponse struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (w *memoryResponse) Header() http.Header         { return w.header }
func (w *memoryResponse) WriteHeader(status int)      { w.status = status }
func (w *memoryResponse) Write(p []byte) (int, error) { return w.body.Write(p) }
