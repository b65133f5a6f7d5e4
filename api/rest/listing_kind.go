package rest

import (
	"encoding/json"
	"reflect"
	"strings"
)

// ListKind is a type of objects that the API lists.
type ListKind struct {
	Name   string // name of the list, as it appears in the URL path
	Key    string // the field that names an object, or ""
	fields map[string]fieldType
	names  []string // field names as declared in the type
	params bool     // objects have user-defined Params
}

type fieldType string

const (
	textField    fieldType = "string"
	booleanField fieldType = "boolean"
	numberField  fieldType = "integer"
)

// ListKindOf returns the ListKind for objects of type T, with T's scalar fields.
func ListKindOf[T any](name, key string) ListKind {
	k := ListKind{Name: name, Key: key, fields: map[string]fieldType{}}
	k.add(reflect.TypeFor[T]())
	return k
}

func (k *ListKind) add(t reflect.Type) {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" {
			name = f.Name
		}
		switch kind := f.Type.Kind(); {
		case f.Anonymous && kind == reflect.Struct:
			k.add(f.Type)
			continue
		case !f.IsExported():
			continue
		case kind == reflect.String:
			k.fields[name] = textField
		case kind == reflect.Bool:
			k.fields[name] = booleanField
		case kind >= reflect.Int && kind <= reflect.Uint64:
			k.fields[name] = numberField
		default:
			k.params = k.params || name == "Params"
			continue
		}
		k.names = append(k.names, name)
	}
}

// Index describes a filterable field in Digital Rebar's format.
type Index struct {
	Type      string
	Unique    bool
	Unordered bool // always false
	Regex     bool
}

// Indexes returns the fields that a list can be filtered and sorted by.
func (k ListKind) Indexes() map[string]Index {
	all := map[string]Index{}
	for name, t := range k.fields {
		all[name] = Index{Type: string(t), Unique: name == k.Key, Regex: t == textField}
	}
	return all
}

// Endpoint returns e with the query parameters of a list.
func (k ListKind) Endpoint(e Endpoint) Endpoint {
	return e.Asks("limit", "offset", "sort", "reverse", "slim", "params").AsksFields(Fields{Names: k.names, Other: func(values []string) bool { return k.params && allHaveOperators(values) }})
}

// object is a list item whose fields are decoded on demand.
type object map[string]json.RawMessage

// value returns the value of a field or param, or nil.
func (k ListKind) value(of object, name string) any {
	raw := of[name]
	if k.fields[name] == "" {
		var params object
		if json.Unmarshal(of["Params"], &params) != nil {
			return nil
		}
		raw = params[name]
	}
	d := json.NewDecoder(strings.NewReader(string(raw)))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil {
		return nil
	}
	return v
}
