package instance

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/theseusd/theseus/internal/os/unit"
)

func TestLaunchOf_ExpandsAsSystemd(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.env"), []byte("OPTIONS=\"-a 'b c'\"\nFILE=/x y\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	l := launchOf(unit.Command{Args: []string{"p", "$OPTIONS", "$UNSET", "--file=${FILE}", "$$FILE"}, Env: []string{"FILE=/old"}, EnvFiles: []string{dir + "/*.env", dir + "/missing"}})
	if want := []string{"p", "-a", "b c", "--file=/x y", "$FILE"}; !slices.Equal(l.Next.Args, want) {
		t.Errorf("got %q, want %q", l.Next.Args, want)
	}
}
