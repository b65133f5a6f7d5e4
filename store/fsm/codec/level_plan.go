package codec

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
)

// The code in level*.go finds and removes the fields that a protocol level lacks. A field declares the level that
// has introduced it with a struct tag:
//
//	Blamed bool `json:"blamed,omitempty" level:"11"`
//
// A field without the tag is as old as the field or command around it. Types must not be recursive.

// levelPlan lists the ways from a type to the tagged fields in it.
type levelPlan struct {
	highest int          // the highest level in the type; 0 if it has no tag
	elem    *levelPlan   // of a slice, an array or a map
	fields  []levelField // of a struct, with those of embedded structs: the fields that have or contain a tag
}

type levelField struct {
	key      string // in JSON
	level    int    // 0 without a tag
	plan     *levelPlan
	index    int // in the struct; for a promoted field, that of the embedded struct
	promoted bool
}

// levelPlans caches the *levelPlan of each reflect.Type.
var levelPlans sync.Map

// levelPlanOf returns the plan of a type. A pointer has the plan of its target. It panics if a tag is invalid.
func levelPlanOf(t reflect.Type) *levelPlan {
	if cached, found := levelPlans.Load(t); found {
		return cached.(*levelPlan)
	}
	p := &levelPlan{}
	switch t.Kind() {
	case reflect.Pointer:
		p = levelPlanOf(t.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		p.elem = levelPlanOf(t.Elem())
		p.highest = p.elem.highest
	case reflect.Struct:
		for f := range t.Fields() {
			p.addField(t, f)
		}
	}
	if p.highest > 0 && hasOwnEncoding(t) {
		panic(fmt.Sprintf("%s encodes or decodes itself, so the levels of its fields cannot be checked", t))
	}
	levelPlans.Store(t, p)
	return p
}

func hasOwnEncoding(t reflect.Type) bool {
	t = reflect.PointerTo(t)
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[json.Unmarshaler]())
}

// addField adds a field of the struct owner, under the key that encoding/json gives it.
func (p *levelPlan) addField(owner reflect.Type, f reflect.StructField) {
	tag := f.Tag.Get("json")
	key, _, _ := strings.Cut(tag, ",")
	embedded := f.Anonymous && key == "" && isStruct(f.Type)
	hidden := !f.IsExported() && !embedded
	if hidden || tag == "-" {
		return
	}
	level, inner := levelOf(owner, f), levelPlanOf(f.Type)
	if embedded {
		if level > 0 {
			panic(fmt.Sprintf("%s.%s is embedded and has no key: put the level on its fields", owner, f.Name))
		}
		for _, of := range inner.fields {
			p.add(levelField{key: of.key, level: of.level, plan: of.plan, index: f.Index[0], promoted: true})
		}
		return
	}
	if key == "" {
		key = f.Name
	}
	p.add(levelField{key: key, level: level, plan: inner, index: f.Index[0]})
}

func (p *levelPlan) add(f levelField) {
	if highest := max(f.level, f.plan.highest); highest > 0 {
		p.fields = append(p.fields, f)
		p.highest = max(p.highest, highest)
	}
}

func isStruct(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct
}

func levelOf(owner reflect.Type, f reflect.StructField) int {
	text, tagged := f.Tag.Lookup("level")
	if !tagged {
		return 0
	}
	level, err := strconv.Atoi(text)
	if err != nil || level <= 0 {
		panic(fmt.Sprintf("%s.%s has the level %q: expected a positive number", owner, f.Name, text))
	}
	return level
}
