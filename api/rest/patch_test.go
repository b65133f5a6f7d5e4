package rest

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestPatch_Apply(t *testing.T) {
	const doc = `{"":0,"a":[1,null,{"b":null}],"m~/":{"n":1.50}}`
	with := func(old, new string) string { return strings.Replace(doc, old, new, 1) }
	for patch, want := range map[string]string{
		`{"a":[{"x":null}]}`:                                                    with(`[1,null,{"b":null}]`, `[{"x":null}]`),
		`{"z":{"x":null,"y":[{"x":null}]}}`:                                     with(`50}`, `50},"z":{"y":[{"x":null}]}`),
		`{"":{"x":null},"a":null,"m~/":{}}`:                                     `{"":{},"m~/":{"n":1.50}}`,
		`[{"op":"test","path":"/a","value":[1.0,null,{"b":null}]}]`:             doc,
		`[{"op":"test","path":"/a/1","value":null}]`:                            doc,
		`[{"op":"replace","path":"/","value":7}]`:                               with(`:0`, `:7`),
		`[{"op":"add","path":"/a/-","value":null}]`:                             with(`}]`, `},null]`),
		`[{"op":"add","path":"/a/3","value":2}]`:                                with(`}]`, `},2]`),
		`[{"op":"add","path":"/a/0","value":2}]`:                                with(`[1`, `[2,1`),
		`[{"op":"remove","path":"/a/1"}]`:                                       with(`1,null`, `1`),
		`[{"op":"remove","path":"/m~0~1/n"}]`:                                   with(`"n":1.50`, ``),
		`[{"op":"move","from":"/a/0","path":"/a/1"}]`:                           with(`1,null`, `null,1`),
		`[{"op":"move","from":"/a","path":"/a"}]`:                               doc,
		`[{"op":"move","from":"/a/2","path":""}]`:                               `{"b":null}`,
		`[{"op":"copy","from":"/a/2","path":"/"},{"op":"remove","path":"//b"}]`: with(`:0`, `:{}`),
	} {
		var got json.RawMessage
		if err := Patch(patch).Apply(json.RawMessage(doc), &got); err != nil || string(got) != want {
			t.Errorf("%s:\n got %s, %v\nwant %s", patch, got, err, want)
		}
	}
}

func TestPatch_Refused(t *testing.T) {
	deep := strings.Repeat("[", 900) + strings.Repeat("]", 900)
	deeper := func(n int) string {
		return `{"op":"add","path":"/d` + strings.Repeat("/0", n) + `","value":` + deep + `}`
	}
	for _, c := range []struct {
		patch string
		kind  model.Kind
		says  string
	}{
		{`[{"op":"test","path":"/a","value":[null,1]}]`, model.Conflict, "Test op failed"},
		{`[{"op":"test","path":"/none","value":null}]`, model.Conflict, "Test op failed"},
		{`[{"op":"add","path":"x/b","value":1}]`, model.Malformed, "must begin with a slash"},
		{`[{"op":"copy","from":"x/a","path":"/b"}]`, model.Malformed, "must begin with a slash"},
		{`[{"op":"add","path":"/~2","value":1}]`, model.Malformed, "~0"},
		{`[{"op":"add","path":"/a/3","value":1}]`, model.Malformed, "no index"},
		{`[{"op":"remove","path":"/a/01"}]`, model.Malformed, "no index"},
		{`[{"op":"remove","path":"/a/-1"}]`, model.Malformed, "no index"},
		{`[{"op":"replace","path":"/a/-","value":1}]`, model.Malformed, "no index"},
		{`[{"op":"replace","path":"/none","value":1}]`, model.Malformed, "no key"},
		{`[{"op":"add","path":"/a/0/x","value":1}]`, model.Malformed, "neither an object nor an array"},
		{`[{"op":"add","path":"/b"}]`, model.Malformed, "without a value"},
		{`[{"op":"move","from":"/a","path":"/a/0"}]`, model.Malformed, "into itself"},
		{`[{"op":"remove","path":""}]`, model.Malformed, "whole document"},
		{`[{"op":"Add","path":"/b","value":1}]`, model.Malformed, "expected add"},
		{`[{"op":"add","op":"remove","path":"/a","value":1}]`, model.Malformed, "twice"},
		{`[null]`, model.Malformed, "path is missing"},
		{`null`, model.Malformed, "expected an object"},
		{`[` + deeper(0) + `,` + deeper(900) + `,` + deeper(1800) + `]`, model.Malformed, "nested deeper than"},
		{`[{"op":"add","path":"/a/-","value":"` + strings.Repeat("x", 600<<10) + `"},{"op":"copy","from":"/a","path":"/b"}]`, model.TooLarge, "line 1"},
	} {
		err := Patch(c.patch).Apply(json.RawMessage(`{"a":[1,null]}`), new(json.RawMessage))
		if model.KindOf(err) != c.kind || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%.80s: %.200v; want %s, %q", c.patch, err, c.kind, c.says)
		}
	}
}
