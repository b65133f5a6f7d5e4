package codec

import (
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// copyPlan describes how to copy the values of a type, which must not be recursive.
type copyPlan struct {
	lossy  bool        // JSON may change a value in a way that detach does not reproduce
	elem   *copyPlan   // of a pointer, slice or map
	fields []copyField // of a struct; only those that are not flat
}

type copyField struct {
	*copyPlan
	index     int
	omitEmpty bool
}

// flat reports whether an assignment copies a value completely.
func (p *copyPlan) flat() bool { return p.elem == nil && len(p.fields) == 0 }

var copyPlans sync.Map // from reflect.Type to *copyPlan

func copyPlanOf(t reflect.Type) *copyPlan {
	if p, known := copyPlans.Load(t); known {
		return p.(*copyPlan)
	}
	p := &copyPlan{lossy: slices.ContainsFunc(codecs, reflect.PointerTo(t).Implements)}
	switch kind := t.Kind(); kind {
	case reflect.Bool, reflect.String, reflect.Int, reflect.Int64, reflect.Uint8, reflect.Uint32, reflect.Uint64:
	case reflect.Pointer, reflect.Slice, reflect.Map:
		p.elem = copyPlanOf(t.Elem())
		p.lossy = p.lossy || p.elem.lossy || kind == reflect.Pointer && p.elem.elem != nil || kind == reflect.Map && copyPlanOf(t.Key()).lossy
	case reflect.Struct:
		for i := range t.NumField() {
			f := t.Field(i)
			name, option, _ := strings.Cut(f.Tag.Get("json"), ",")
			of := copyPlanOf(f.Type)
			p.lossy = p.lossy || of.lossy || !f.IsExported() || name == "-" || !slices.Contains([]string{"", "omitempty", "omitzero"}, option)
			if !of.flat() {
				p.fields = append(p.fields, copyField{of, i, option == "omitempty" && f.Type.Kind() != reflect.Pointer && of.elem != nil})
			}
		}
	default:
		p.lossy = true
	}
	copyPlans.Store(t, p)
	return p
}

// codecs are the interfaces by which a type chooses its own encoding.
var codecs = []reflect.Type{
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
	reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	reflect.TypeFor[interface{ IsZero() bool }](),
}

// detach replaces everything that v refers to with a copy. If encoded is set, the empty slices and maps that the encoder
// omits become nil, as they would be after decoding.
func (p *copyPlan) detach(v reflect.Value, encoded bool) {
	for _, f := range p.fields {
		if one := v.Field(f.index); encoded && f.omitEmpty && one.Len() == 0 {
			one.SetZero()
		} else {
			f.detach(one, encoded)
		}
	}
	if p.elem == nil || v.IsNil() {
		return
	}
	switch common := v.Addr().Interface().(type) { // several times faster than reflection
	case *[]string:
		*common = slices.Clip(slices.Clone(*common))
		return
	case *map[string]string:
		*common = maps.Clone(*common)
		return
	}
	var own reflect.Value
	switch v.Kind() {
	case reflect.Pointer:
		own = reflect.New(v.Type().Elem())
		own.Elem().Set(v.Elem())
		p.elem.detach(own.Elem(), encoded)
	case reflect.Slice:
		own = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(own, v)
		for i := 0; !p.elem.flat() && i < own.Len(); i++ {
			p.elem.detach(own.Index(i), encoded)
		}
	case reflect.Map:
		own = reflect.MakeMapWithSize(v.Type(), v.Len())
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		for each := v.MapRange(); each.Next(); {
			key.SetIterKey(each)
			value.SetIterValue(each)
			p.elem.detach(value, encoded)
			own.SetMapIndex(key, value)
		}
	}
	v.Set(own)
}
