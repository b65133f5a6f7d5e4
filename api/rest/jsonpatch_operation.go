package rest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// The code in jsonpatch*.go applies JSON patches (RFC 6902) and merge patches (RFC 7396) to values as
// encoding/json decodes them with UseNumber. It stands in for github.com/evanphx/json-patch,
// which departs from both RFCs on null and on pointers.

// errPatchTestFailed is returned by a "test" operation if the value differs or does not exist.
var errPatchTestFailed = errors.New("test failed")

// patchOperation is one element of a JSON patch. Members that its op does not use are ignored.
type patchOperation map[string]any

// Apply returns the result of the operation. It may change doc, also when it fails.
func (o patchOperation) Apply(doc any) (any, error) {
	op, _ := o["op"].(string)
	path, err := o.pointer("path")
	if err != nil {
		return nil, err
	}
	value, given := o["value"]
	if !given && (op == "add" || op == "replace" || op == "test") {
		return nil, fmt.Errorf("%s without a value", op)
	}
	switch op {
	case "add":
		return path.add(doc, cloneJSON(value))
	case "replace":
		return path.replace(doc, cloneJSON(value))
	case "remove":
		return path.remove(doc)
	case "move", "copy":
		return o.transfer(doc, path, op == "move")
	case "test":
		if found, err := path.get(doc); err != nil || !equalJSON(found, value) {
			return nil, errPatchTestFailed
		}
		return doc, nil
	}
	return nil, fmt.Errorf("op %.64q: expected add, remove, replace, move, copy or test", op)
}

func (o patchOperation) pointer(member string) (pointer, error) {
	text, isString := o[member].(string)
	if !isString {
		return nil, fmt.Errorf("%s is missing: expected a string such as \"/Description\"", member)
	}
	p, err := parsePointer(text)
	if err != nil {
		return nil, fmt.Errorf("%s %.64q: %w", member, text, err)
	}
	return p, nil
}

// transfer copies or moves the value that the operation's "from" field points to.
func (o patchOperation) transfer(doc any, to pointer, move bool) (any, error) {
	from, err := o.pointer("from")
	if err != nil {
		return nil, err
	}
	value, err := from.get(doc)
	switch {
	case err != nil:
		return nil, err
	case !move:
		return to.add(doc, cloneJSON(value))
	case slices.Equal(from, to):
		return doc, nil
	case len(from) < len(to) && slices.Equal(from, to[:len(from)]):
		return nil, errors.New("a value cannot be moved into itself")
	}
	if doc, err = from.remove(doc); err != nil {
		return nil, err
	}
	return to.add(doc, value)
}

func cloneJSON(value any) any {
	switch value := value.(type) {
	case map[string]any:
		object := make(map[string]any, len(value))
		for key, member := range value {
			object[key] = cloneJSON(member)
		}
		return object
	case []any:
		array := make([]any, len(value))
		for i, element := range value {
			array[i] = cloneJSON(element)
		}
		return array
	}
	return value
}

// equalJSON compares two values. It compares numbers as float64, because many clients parse them that way before
// sending them back.
func equalJSON(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, same := b.(map[string]any)
		return same && maps.EqualFunc(a, b, equalJSON)
	case []any:
		b, same := b.([]any)
		return same && slices.EqualFunc(a, b, equalJSON)
	case json.Number:
		b, same := b.(json.Number)
		x, errA := a.Float64()
		y, errB := b.Float64()
		return same && (a == b || errA == nil && errB == nil && x == y)
	}
	return a == b
}
