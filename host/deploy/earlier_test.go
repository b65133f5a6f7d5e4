package deploy

import (
	"os"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host/records"
)

func TestFitting_AlwaysKeepsTheFirst(t *testing.T) {
	s := records.Service{Root: t.TempDir(), Name: "app"}
	images := []string{"sha256:a", "sha256:b", "sha256:c"}
	for _, image := range images {
		if err := os.MkdirAll(s.TreeDir(image), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(s.TreeDir(image)+"/file", make([]byte, 100), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for room, want := range map[int64]int{0: 1, 199: 1, 200: 2, 300: 3} {
		if got := fitting(s, images, room); !slices.Equal(got, images[:want]) {
			t.Errorf("%d bytes hold %q, want %d trees", room, got, want)
		}
	}
}
