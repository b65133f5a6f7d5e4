package codec

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

func TestForm_AcceptsOnlyDecodableRecords(t *testing.T) {
	form := FormOf[model.Profile]()
	full := model.Profile{Name: "a \"quoted\\\" name\\", Errors: []string{"one", "t,w]o"}, Meta: map[string]string{"a": "}", "b": ""},
		Params: map[string]any{"deep": []any{map[string]any{"x": "]}"}, 1.5, nil, true}, "n": 7}}
	empty := model.Profile{Name: "empty"}
	empty.Fill()
	for _, p := range []model.Profile{full, empty} {
		p.Fill()
		raw, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		if !form.Fits(raw) {
			t.Errorf("a valid record does not fit: %s", raw)
		}
	}
	for _, raw := range []string{``, `{`, `{}{}`, `{"Name":1}`, `{"Name":"a","Later":1}`, `{"Name":"a"}x`, `{"Errors":["a",1]}`, `{"Errors":{}}`,
		`{"Meta":{"a":1}}`, `{"Params":[]}`, `{"Params":{"a":}}`, `{"Validated":"true"}`, `["Name"]`, `"Name"`} {
		if err := strictjson.Known([]byte(raw), &model.Profile{}); err == nil {
			t.Errorf("bad test case: %s is decodable", raw)
		}
		if form.Fits([]byte(raw)) {
			t.Errorf("%s fits, but cannot be decoded", raw)
		}
	}
}

// A type with its own UnmarshalJSON may reject anything.
func TestForm_EmptyForUnsupportedTypes(t *testing.T) {
	type named string
	type other struct {
		Name   named
		Tagged string `json:"-"`
		Number int
	}
	if form := FormOf[other](); len(form) > 0 {
		t.Errorf("got the form %v, want an empty one", form)
	}
	if form := FormOf[json.RawMessage](); len(form) > 0 {
		t.Errorf("got the form %v, want an empty one", form)
	}
	if form := FormOf[customDecoder](); len(form) > 0 {
		t.Errorf("got the form %v, want an empty one", form)
	}
}

type customDecoder struct{ Name string }

func (*customDecoder) UnmarshalJSON([]byte) error { return errors.New("never") }

func FuzzFits(f *testing.F) {
	for _, seed := range []string{`{"Name":"a"}`, `{"Errors":["a","b\\"],"Meta":{"a":"\""},"Params":{"a":[1,{"b":null}]},"Partial":true}`,
		`{"name":"a", "Params" : {}}`, "{\"Name\":\"\\u0022\\ud800\xff\"}", `{"Name":"a","Name":"b"}`, `{"Validated":truth}`} {
		f.Add([]byte(seed))
	}
	form := FormOf[model.Profile]()
	f.Fuzz(func(t *testing.T, raw []byte) {
		if !form.Fits(raw) {
			return
		}
		if err := strictjson.Known(raw, &model.Profile{}); err != nil {
			t.Errorf("%q fits, but cannot be decoded: %v", raw, err)
		}
	})
}
