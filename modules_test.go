package theseus

import (
	"os"
	"regexp"
	"testing"

	"github.com/Masterminds/semver/v3"
)

// `make vulncheck` needs the network, so this test keeps the mends of flaws in code that the programs call.
func TestModules_KnownFlaws(t *testing.T) {
	text, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for _, flaw := range []struct{ id, module, mendedIn string }{
		{"GHSA-w722-7wvf-5whx", "github.com/jackc/pgx/v5", "v5.14.0"},
	} {
		m := regexp.MustCompile(`(?m)^\s*` + regexp.QuoteMeta(flaw.module) + ` (v\S+)`).FindSubmatch(text)
		if m == nil {
			t.Fatalf("go.mod no longer requires %s: delete its row", flaw.module)
		}
		if semver.MustParse(string(m[1])).LessThan(semver.MustParse(flaw.mendedIn)) {
			t.Errorf("%s %s has the flaw %s: require %s or later", flaw.module, m[1], flaw.id, flaw.mendedIn)
		}
	}
}
