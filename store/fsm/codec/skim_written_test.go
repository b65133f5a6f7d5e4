package codec

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

func written() Written {
	return WrittenAs[model.Profile](map[string]string{"Validated": "true", "Available": "true", "Partial": "false",
		"Errors": "[", "Meta": "{", "Params": "{", "Profiles": "["})
}

// reencode decodes a profile and encodes it as the API would.
func reencode(raw []byte) ([]byte, error) {
	var p model.Profile
	if err := strictjson.Known(raw, &p); err != nil {
		return nil, err
	}
	p.Fill()
	return json.Marshal(p)
}

func TestCanonicalRecords_AreRecognized(t *testing.T) {
	raw, err := reencode([]byte(`{"Name":"a","Errors":["e"],"Meta":{"b":"1","a":"2"},"Params":{"y":{"b":1.50,"a":[{}]},"x":null}}`))
	if err != nil {
		t.Fatal(err)
	}
	if !written().Is(raw) {
		t.Errorf("a canonical record is not recognized: %s", raw)
	}
	for _, change := range [][2]string{{`"Validated":true`, `"Validated":false`}, {`{"a":"2","b":"1"}`, `{"b":"1","a":"2"}`},
		{`{"a":[{}],"b":1.50}`, `{"b":1.50,"a":[{}]}`}, {`"e"`, `"\u0065"`}, {`"e"`, `"<"`}, {`"e"`, `"é"`}, {`"e"`, ` "e"`}, {`"Profiles":[]`, `"Profiles":null`},
		{`,"Profiles":[]`, ``}} {
		other := bytes.Replace(raw, []byte(change[0]), []byte(change[1]), 1)
		if bytes.Equal(other, raw) || FormOf[model.Profile]().Fits(other) && written().Is(other) {
			t.Errorf("%s is treated as canonical", other)
		}
	}
}

func FuzzWrittenIs(f *testing.F) {
	for _, seed := range []string{`{"Name":"a"}`, `{"Name":"a","Meta":{"a":"b c"},"Params":{"a":{"b":[1e5,-0,{"c":null}]},"b":"\u007f"}}`} {
		raw, err := reencode([]byte(seed))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	form, like := FormOf[model.Profile](), written()
	f.Fuzz(func(t *testing.T, raw []byte) {
		if !form.Fits(raw) || !like.Is(raw) {
			return
		}
		if got, err := reencode(raw); err != nil || !bytes.Equal(got, raw) {
			t.Errorf("%s would be written %s, %v", raw, got, err)
		}
	})
}
