package table

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestWrite_YAMLNumbers(t *testing.T) {
	for number, want := range map[string]string{
		"-7":                       "-7",
		"18446744073709551615":     "18446744073709551615",
		"-12345678901234567890123": "-12345678901234567890123",
		"0.12345678901234567890":   "0.12345678901234567890",
		"1234567.5":                "1234567.5",
		"1e21":                     "1e+21",
		`"12"`:                     `"12"`,
	} {
		var got strings.Builder
		err := Write(&got, json.RawMessage(`{"a":[`+number+`]}`), "yaml", 0, nil)
		if err != nil || got.String() != "a:\n  - "+want+"\n" {
			t.Errorf("%s: got %q, %v; want %s", number, got.String(), err, want)
		}
	}
}
