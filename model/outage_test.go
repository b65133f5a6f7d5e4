package model

import (
	"strings"
	"testing"
)

func TestParseRollbackIgnore(t *testing.T) {
	for list, want := range map[string]string{
		"writes":               "writes",
		"writes,backup,writes": "backup writes",
		"data":                 "data",
		"":                     "",
		"writes,":              "",
		"quorum":               "",
	} {
		got, err := ParseRollbackIgnore(list)
		if strings.Join(got, " ") != want || (KindOf(err) == Malformed) != (want == "") {
			t.Errorf("%q gives %q and %v, want %q", list, got, err, want)
		}
	}
}
