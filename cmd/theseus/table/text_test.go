package table

import (
	"strings"
	"testing"
)

func TestPrintable_ControlCharacters(t *testing.T) {
	if got := Printable("run \u202egnp\u2069.exe\x1b[2J\u009b\tcaf\u00e9"); got != "run gnp.exe[2J\tcaf\u00e9" {
		t.Errorf("got %q", got)
	}
}

func TestRow_LineBreaks(t *testing.T) {
	var got strings.Builder
	Row(&got, "80\n443", "a\r\nb\n")
	if want := `80\n443` + "\t" + `a\r\nb` + "\n"; got.String() != want {
		t.Errorf("got %q, want %q", got.String(), want)
	}
}
