package table

import (
	"strings"
	"testing"
)

func TestWrapped(t *testing.T) {
	for _, want := range []string{"n1: it died;|the host is healthy",
		"to go on, run|`theseus run resume`", "`a command that is|too long for a line`"} {
		if got := strings.Join(Wrapped(strings.ReplaceAll(want, "|", " "), 20), "|"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCut(t *testing.T) {
	for text, want := range map[string]string{"just fits": "just fits", "three small words": "three ...", "ääääää": "ää ..."} {
		if got := Cut(text, 9); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
