package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestManualPage(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", "/home/packager")
	dir := filepath.Join(t.TempDir(), "man8")
	if err := run(t.Context(), []string{"man", dir}, io.Discard, newLogQueue(io.Discard)); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "theseusd.8"))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{
		".TH THESEUSD 8 ": 1, `\fB\-\-data\-dir\fR`: 1, "(default :8092)": 1, ".SS theseusd repair": 1, `\fB\-\-skip\fR`: 1,
		"packager": 0, `crash\-points`: 0,
	} {
		if got := strings.Count(string(page), text); got != want {
			t.Errorf("%q occurs %d times, want %d", text, got, want)
		}
	}
}
