package strictjson

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
)

type known struct {
	Text string
	Raw  json.RawMessage
	Any  any
}

// Decoders are pooled, so no state may leak from one value to the next.
func TestDecoder_KeepsNoStateWhenReused(t *testing.T) {
	long := strings.Repeat("x", 2*smallValue)
	texts := map[string]string{ // input to expected error
		`{"Text":"a","Raw":[1, 2],"Any":1.50}`: "",
		" {\"Text\":\"b\"}\r\n\t ":             "",
		`{"Text":"` + long + `"}`:              "",
		`{}`:                                   "",
		`null`:                                 "",
		`{"Text":"c"} {"Text":"d"}`:            "more bytes after the value",
		`{"Text":"e"}]`:                        "more bytes after the value",
		`{"Text":1,"Any":2}`:                   "cannot unmarshal number",
		`{"Text":"f","Other":{"Text":"g"}}`:    `unknown field "Other"`,
		`{"Text":"h"`:                          "unexpected EOF",
		``:                                     "EOF",
		`{"Text":` + strings.Repeat(" ", 600):  "unexpected EOF",
		`{"Text":"i","Any":{"a":[{"b":"c"},{}]}}`: "",
	}
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			read := map[string]known{}
			for range 200 {
				for text, want := range texts { // in random order
					var v known
					err := Known([]byte(text), &v)
					if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
						t.Errorf("%.40s: %v, want %q", text, err, want)
					}
					if err == nil {
						read[text] = v
					}
				}
			}
			for text, v := range read {
				var want known
				d := json.NewDecoder(strings.NewReader(text))
				d.UseNumber()
				if err := d.Decode(&want); err != nil || fmt.Sprint(v) != fmt.Sprint(want) {
					t.Errorf("%.40s: %v, want %v (%v)", text, v, want, err)
				}
			}
		})
	}
	all.Wait()
}
