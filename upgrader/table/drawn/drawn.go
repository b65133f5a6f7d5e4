// Package drawn lets tests check that a generated section of a document matches its source.
package drawn

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write what is drawn into its document")

// Check fails when the part of the document at path that is drawn from source is not want.
// The part stands between two comments, "<!-- drawn from SOURCE … -->" and "<!-- end of the
// drawing -->". With -update it is written instead.
func Check(t *testing.T, path, source, want string) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(raw), "<!-- drawn from "+source+":")
	how, rest, opened := strings.Cut(rest, "-->\n")
	old, after, closed := strings.Cut(rest, "<!-- end of the drawing -->\n")
	if !found || !opened || !closed {
		t.Fatalf("%s has no place for what is drawn from %s", path, source)
	}
	if *update {
		whole := before + "<!-- drawn from " + source + ":" + how + "-->\n" + want + "<!-- end of the drawing -->\n" + after
		if err := os.WriteFile(path, []byte(whole), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(want, old); diff != "" {
		t.Errorf("the drawing in %s is not what %s does (run with -update):\n%s", path, source, diff)
	}
}
