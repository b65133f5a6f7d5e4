// Package drawn lets tests check that a generated section of a document matches its source.
package drawn

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the generated sections of documents")

// Check fails if the section of the document at path that is generated from source differs from want. The
// section lies between the comments "<!-- drawn from SOURCE … -->" and "<!-- end of the drawing -->". With
// -update, Check rewrites it instead.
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
		t.Fatalf("%s has no section generated from %s", path, source)
	}
	if *update {
		whole := before + "<!-- drawn from " + source + ":" + how + "-->\n" + want + "<!-- end of the drawing -->\n" + after
		if err := os.WriteFile(path, []byte(whole), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(want, old); diff != "" {
		t.Errorf("the generated section of %s does not match %s (run with -update):\n%s", path, source, diff)
	}
}
