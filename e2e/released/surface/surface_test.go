package surface

import (
	_ "embed"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/internal/lists"
)

var update = flag.Bool("update", false, "write the list of the newest release from its source in the git history")

const root = "../../.."

// moved has a line with the released and the present name of each type that has moved since the release.
//
//go:embed testdata/moved.txt
var moved string

// retired has the names that the release needs only for programs before it.
var retired = []string{"json host/rootcall.Response: log"}

func TestReleasedSurface(t *testing.T) {
	current, err := Read(t.Context(), root, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := released.Newest()
	file := "testdata/" + r.Name() + ".txt"
	if *update {
		freeze(t, r, file)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v: write it with `go test ./e2e/released/surface -update`", err)
	}
	promised := Parse(string(text))
	for line := range strings.Lines(moved) {
		was, is, _ := strings.Cut(strings.TrimSpace(line), " ")
		promised["json "+is] = promised["json "+was]
		delete(promised, "json "+was)
	}
	missing := lists.Without(current.Missing(promised), func(name string) bool { return slices.Contains(retired, name) })
	if len(missing) > 0 {
		t.Errorf("release %s has these, and they must stay (docs/explanation/guarantees.md):\n%s", r.Name(), strings.Join(missing, "\n"))
	}
}

func freeze(t *testing.T, r released.Release, file string) {
	t.Helper()
	source := t.TempDir()
	if err := r.Extract(t.Context(), root, source); err != nil {
		t.Fatal(err)
	}
	s, err := Read(t.Context(), source, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(s.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestMissing_ListsRemovedFlagsAndRoutes(t *testing.T) {
	old := Parse("command a, command b: --x --y\nroute GET /c\nroute GET /d\n")
	current := Parse("command a: --x --y --z\ncommand b: --x\nroute GET /d: query=q\n")
	want := []string{"command b: --y", "route GET /c"}
	if got := current.Missing(Parse(old.String())); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
