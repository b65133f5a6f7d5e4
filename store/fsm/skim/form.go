// Package skim confirms cheaply that a record is decodable, for callers that check all records but
// do not need their values. It never rejects a record: if in doubt, the record is decoded in full.
package skim

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// Form is what a record of one type looks like: its fields by name, as far as they are of a
// type that can be recognized by its first bytes.
type Form map[string]kind

type kind int

const (
	boolean kind = iota + 1
	text
	texts   // a list of them
	textual // an object of them
	object  // with any values
)

// Of is the form of a type. A field that has a tag, or is of another type, is not in it.
func Of[R any]() Form {
	t, form := reflect.TypeFor[R](), Form{}
	if t.Kind() != reflect.Struct || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return form
	}
	kinds := map[reflect.Type]kind{reflect.TypeFor[bool](): boolean, reflect.TypeFor[string](): text,
		reflect.TypeFor[[]string](): texts, reflect.TypeFor[map[string]string](): textual, reflect.TypeFor[map[string]any](): object}
	for i := range t.NumField() {
		if f := t.Field(i); f.IsExported() && !f.Anonymous && f.Tag == "" && kinds[f.Type] != 0 {
			form[f.Name] = kinds[f.Type]
		}
	}
	return form
}

// Fits reports whether raw is certainly a record of this form: one that a decoder reads which
// refuses fields that it does not know. That it is not certain says nothing.
func (f Form) Fits(raw []byte) bool {
	if len(raw) < 2 || raw[0] != '{' || !json.Valid(raw) {
		return false
	}
	return members(raw, func(name, value []byte) bool { return f[string(name)].fits(value) })
}

func (k kind) fits(value []byte) bool {
	first := value[0]
	switch k {
	case boolean:
		return first == 't' || first == 'f'
	case text:
		return first == '"'
	case object:
		return first == '{'
	case textual:
		return first == '{' && members(value, func(_, v []byte) bool { return v[0] == '"' })
	case texts:
		return first == '[' && elements(value, func(v []byte) bool { return v[0] == '"' })
	}
	return false
}

// members goes through the members of an object while they are good. It and what it calls
// take JSON that is valid and has no blanks between its parts, which is how records are
// written; they return false where there is one.
func members(raw []byte, good func(name, value []byte) bool) bool {
	if raw[1] == '}' {
		return true
	}
	for at := 1; ; {
		name := next(raw[at:])
		if name < 2 || raw[at] != '"' || raw[at+name] != ':' {
			return false
		}
		from := at + name + 1
		value := next(raw[from:])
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
		value := next(raw[at:])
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

// next is how long the value is that raw begins with; 0: it begins with a blank.
func next(raw []byte) int {
	switch raw[0] {
	case ' ', '\t', '\r', '\n':
		return 0
	case '"':
		return quoted(raw)
	case '{', '[':
		return nested(raw)
	}
	return bytes.IndexAny(raw, ",}] \t\r\n") // a number or a word is never the last of a record
}

func quoted(raw []byte) int {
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

func nested(raw []byte) int {
	depth := 0
	for at := 0; ; at++ {
		switch raw[at] {
		case '"':
			at += quoted(raw[at:]) - 1
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				return at + 1
			}
		}
	}
}
