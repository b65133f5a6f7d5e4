package codec

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// The code in skim*.go confirms cheaply that a record is decodable, for callers that check all records but do not
// need their values. It never rejects a record: if it cannot confirm one, the caller decodes that record in
// full.

// Form maps the field names of a record type to their kinds. It includes only fields whose type can be
// recognized from the first bytes of a value.
type Form map[string]formKind

type formKind int

const (
	boolean formKind = iota + 1
	text
	stringList // []string
	stringMap  // map[string]string
	object     // map[string]any
)

// FormOf returns the Form of R. It omits fields with a tag or an unsupported type.
func FormOf[R any]() Form {
	t, form := reflect.TypeFor[R](), Form{}
	if t.Kind() != reflect.Struct || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return form
	}
	kinds := map[reflect.Type]formKind{reflect.TypeFor[bool](): boolean, reflect.TypeFor[string](): text,
		reflect.TypeFor[[]string](): stringList, reflect.TypeFor[map[string]string](): stringMap, reflect.TypeFor[map[string]any](): object}
	for i := range t.NumField() {
		if f := t.Field(i); f.IsExported() && !f.Anonymous && f.Tag == "" && kinds[f.Type] != 0 {
			form[f.Name] = kinds[f.Type]
		}
	}
	return form
}

// Fits reports whether a strict decoder would certainly accept raw. False means only that a full decode is
// needed.
func (f Form) Fits(raw []byte) bool {
	if len(raw) < 2 || raw[0] != '{' || !json.Valid(raw) {
		return false
	}
	return members(raw, func(name, value []byte) bool { return f[string(name)].fits(value) })
}

func (k formKind) fits(value []byte) bool {
	first := value[0]
	switch k {
	case boolean:
		return first == 't' || first == 'f'
	case text:
		return first == '"'
	case object:
		return first == '{'
	case stringMap:
		return first == '{' && members(value, func(_, v []byte) bool { return v[0] == '"' })
	case stringList:
		return first == '[' && elements(value, func(v []byte) bool { return v[0] == '"' })
	}
	return false
}

// members reports whether good returns true for every field of a JSON object. It and its helpers expect
// valid, compact JSON, which is how records are written, and return false on whitespace.
func members(raw []byte, good func(name, value []byte) bool) bool {
	if raw[1] == '}' {
		return true
	}
	for at := 1; ; {
		name := valueLen(raw[at:])
		if name < 2 || raw[at] != '"' || raw[at+name] != ':' {
			return false
		}
		from := at + name + 1
		value := valueLen(raw[from:])
		if value == 0 || !good(raw[at+1:at+name-1], raw[from:from+value]) {
			return false
		}
		switch at = from + value; raw[at] {
		case '}':
			return true
		case ',':
			at++
		default:
			return false
		}
	}
}

func elements(raw []byte, good func(value []byte) bool) bool {
	if raw[1] == ']' {
		return true
	}
	for at := 1; ; {
		value := valueLen(raw[at:])
		if value == 0 || !good(raw[at:at+value]) {
			return false
		}
		switch at += value; raw[at] {
		case ']':
			return true
		case ',':
			at++
		default:
			return false
		}
	}
}

// valueLen returns the length of the value at the start of raw, or 0 if raw starts with whitespace.
func valueLen(raw []byte) int {
	switch raw[0] {
	case ' ', '\t', '\r', '\n':
		return 0
	case '"':
		return stringLen(raw)
	case '{', '[':
		return nestedLen(raw)
	}
	return bytes.IndexAny(raw, ",}] \t\r\n") // a delimiter always follows a number or literal
}

func stringLen(raw []byte) int {
	for at := 1; ; at++ {
		at += bytes.IndexByte(raw[at:], '"')
		escapes := 0
		for raw[at-1-escapes] == '\\' {
			escapes++
		}
		if escapes%2 == 0 {
			return at + 1
		}
	}
}

func nestedLen(raw []byte) int {
	depth := 0
	for at := 0; ; at++ {
		switch raw[at] {
		case '"':
			at += stringLen(raw[at:]) - 1
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				return at + 1
			}
		}
	}
}
