package strictjson

import (
	"strings"
	"testing"
)

func TestDecode_DuplicateKeys(t *testing.T) {
	for text, twice := range map[string]string{
		`{"hold":true,"force":true}`:              "",
		`{"hold":true,"hold":false}`:              `"hold"`,
		`{"hold":true,"Hold":false}`:              `"Hold"`,
		`{"hold":true,"\u0068old":false}`:         `"hold"`,
		`{"values":{"a":1,"A":2,"b":{"a":1}}}`:    "",
		`{"values":{"a":1,"b":[{"c":1,"c":1}]}}`:  `"c"`,
		`{"values":{"a":{"a":[]},"b":{"a":"a"}}}`: "",
	} {
		var into struct {
			Hold, Force bool
			Values      map[string]any
		}
		err := Decode([]byte(text), &into)
		if (err != nil) != (twice != "") || err != nil && !strings.Contains(err.Error(), "the key "+twice+" is given twice") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestDecode_ExactlyOneValue(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":1}`: "", ` {} `: "", `{} {}`: "more bytes", `{"b":1}`: `unknown field "b"`, `{`: "unexpected EOF", ``: "EOF",
		strings.Repeat("[", 100_000): "max depth",
	} {
		var into struct{ A any }
		err := Decode([]byte(text), &into)
		if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s: %v", text, err)
		}
	}
	var loose struct{ A int }
	if err := DecodeLoose([]byte(`{"a":1,"b":2}`), &loose); err != nil || loose.A != 1 {
		t.Errorf("%+v, %v", loose, err)
	}
}

func TestDecode_TypeErrors(t *testing.T) {
	type inner struct{ Size uint }
	var into struct {
		Name   string
		Hold   *bool
		Count  int
		Rate   float64
		Names  []string
		Values map[string]int
		Inner  inner
	}
	for text, want := range map[string]string{
		`{"name":1}`:            `the field "name" is a number: expected a string`,
		`{"name":{}}`:           `the field "name" is an object: expected a string`,
		`{"hold":"yes"}`:        `the field "hold" is a string: expected true or false`,
		`{"count":1.5}`:         `the field "count" is the number 1.5: expected a whole number`,
		`{"rate":true}`:         `the field "rate" is true or false: expected a number`,
		`{"names":"a"}`:         `the field "names" is a string: expected an array`,
		`{"names":[1]}`:         `the field "names" is a number: expected a string`,
		`{"values":[]}`:         `the field "values" is an array: expected an object`,
		`{"inner":{"size":-1}}`: `the field "inner.size" is the number -1: expected a whole number, 0 or more`,
		`[]`:                    `the value is an array: expected an object`,
		`{"other":1}`:           `unknown field "other"`,
	} {
		if err := Decode([]byte(text), &into); err == nil || !strings.EqualFold(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
