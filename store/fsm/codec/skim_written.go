package codec

import (
	"bytes"
	"reflect"
)

// Written describes how encoding/json writes a struct: the field order, and the required values of some
// fields.
type Written struct {
	fields []string
	values map[string]string // required prefix of a field's value
}

// WrittenAs returns the Written for R, with values as the required prefixes. R's fields must have no tags.
func WrittenAs[R any](values map[string]string) Written {
	w := Written{values: values}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[R]()) {
		w.fields = append(w.fields, f.Name)
	}
	return w
}

// Is reports whether decoding and re-encoding raw would certainly produce the same bytes. raw must fit the
// struct's Form. False means only that this is not certain.
func (w Written) Is(raw []byte) bool {
	if bytes.ContainsFunc(raw, rewritten) {
		return false
	}
	at := 0
	same := members(raw, func(name, value []byte) bool {
		at++
		return at <= len(w.fields) && w.fields[at-1] == string(name) && bytes.HasPrefix(value, []byte(w.values[string(name)])) && ordered(value, depthLimit)
	})
	return same && at == len(w.fields)
}

// rewritten reports whether re-encoding might change the character r, or r starts an escape sequence.
func rewritten(r rune) bool {
	return r < ' ' || r > '~' || r == '\\' || r == '<' || r == '>' || r == '&'
}

// depthLimit bounds the recursion of ordered, which scans a value once per level.
const depthLimit = 8

// ordered reports whether the keys of every object in value are sorted and unique.
func ordered(value []byte, depth int) bool {
	inside := func(value []byte) bool { return depth > 0 && ordered(value, depth-1) }
	switch value[0] {
	case '{':
		var last []byte
		return members(value, func(name, value []byte) bool {
			after := last == nil || bytes.Compare(last, name) < 0
			last = name
			return after && inside(value)
		})
	case '[':
		return elements(value, inside)
	}
	return true
}
