package rest

import "testing"

func TestAPIShapes_ListOfMixedTypes(t *testing.T) {
	shapes := map[string]string{}
	addShape(shapes, "x", []any{map[string]any{"a": 1.0}, map[string]any{"a": "text", "b": nil}, map[string]any{"b": true, "Params": map[string]any{"c": 1.0}}})
	for at, kind := range map[string]string{"x": "list", "x[]": "object", "x[].a": "mixed", "x[].b": "bool"} {
		if shapes[at] != kind {
			t.Errorf("%s is %q, not %q", at, shapes[at], kind)
		}
	}
	if len(shapes) != 4 {
		t.Errorf("got %v", shapes)
	}
}
