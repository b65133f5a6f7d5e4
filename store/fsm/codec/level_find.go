package codec

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
)

// LaterField is a field that a protocol level lacks.
type LaterField struct {
	Path  string // its JSON keys, joined by dots
	Level int    // the level that has introduced it
}

// FindLater returns the first field in raw that is above level, or nil. raw is the JSON of a value of the type t.
//
// Find reads the JSON, not a decoded value, because a strict decoder rejects an unknown key even if its value
// is null or empty. It reads nothing if t has no field above level.
func FindLater(raw []byte, t reflect.Type, level int) (*LaterField, error) {
	p := levelPlanOf(t)
	if p.highest <= level {
		return nil, nil
	}
	s := search{decoder: json.NewDecoder(bytes.NewReader(raw)), level: level}
	return s.value(p)
}

type search struct {
	decoder *json.Decoder
	level   int
}

// skipped decodes any JSON value, and keeps nothing.
type skipped struct{}

func (*skipped) UnmarshalJSON([]byte) error { return nil }

// value searches the decoder's next value, which has the plan p.
func (s search) value(p *levelPlan) (*LaterField, error) {
	if p == nil || p.highest <= s.level {
		return nil, s.decoder.Decode(&skipped{})
	}
	open, err := s.decoder.Token()
	if _, nested := open.(json.Delim); !nested {
		return nil, err
	}
	for s.decoder.More() {
		var later *LaterField
		if open == json.Delim('{') {
			later, err = s.member(p)
		} else {
			later, err = s.value(p.elem)
		}
		if later != nil || err != nil {
			return later, err
		}
	}
	_, err = s.decoder.Token() // the closing bracket
	return nil, err
}

// member searches the next key and value of a struct or map that has the plan p.
func (s search) member(p *levelPlan) (*LaterField, error) {
	token, err := s.decoder.Token()
	if err != nil {
		return nil, err
	}
	key, _ := token.(string)
	for _, f := range p.fields {
		if !strings.EqualFold(f.key, key) { // encoding/json ignores case too
			continue
		}
		if f.level > s.level {
			return &LaterField{Path: f.key, Level: f.level}, nil
		}
		later, err := s.value(f.plan)
		if later != nil {
			later.Path = f.key + "." + later.Path
		}
		return later, err
	}
	return s.value(p.elem) // nil for a struct, whose other fields are skipped
}
