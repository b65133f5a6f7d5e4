package strictjson

import (
	"strings"
	"testing"
)

func TestCheck_ReportsPositionOfSyntaxError(t *testing.T) {
	for text, want := range map[string]string{
		`["\ud83d\ude00", "\\ud800", "\u00fc\n"]`: "",
		"{\n \"é\": 1,\n}":                        "line 3, column 1: invalid character '}' after a comma",
		"{\"é\": \u201cx\u201d}":                  "line 1, column 7: invalid character '\u201c'",
		"{\"a\": 'x'}":                            "line 1, column 7: invalid character '\\''",
		"{\"a\":\n":                               "line 1, column 6: unexpected EOF",
		"{}\n {}":                                 "line 2, column 2: more bytes",
		" \n":                                     "it is empty",
		`"M\udcfcller"`:                           `line 1, column 3: \udcfc is half`,
		`"\ud83d"`:                                `\ud83d is half`,
	} {
		if err := Check([]byte(text)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestDecode_ShortErrors(t *testing.T) {
	long := strings.Repeat("1", 10_000)
	for _, text := range []string{`{"` + long + `":1}`, `{"N":` + long + `}`, `{"M":{"` + long + `":1,"` + long + `":1}}`} {
		var into struct {
			N int
			M map[string]int
		}
		if err := Decode([]byte(text), &into); err == nil || len(err.Error()) > 300 {
			t.Errorf("%.20s: %.400v", text, err)
		}
	}
}
