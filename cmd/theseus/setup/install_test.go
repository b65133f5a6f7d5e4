package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestInstallDaemon_InLibexec(t *testing.T) {
	root, from := t.TempDir(), filepath.Join(t.TempDir(), "theseusd")
	for _, content := range []string{"first", "second"} {
		if err := os.WriteFile(from, []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := installDaemon(root, from); err != nil {
			t.Fatal(err)
		}
		file, _ := filepath.EvalSymlinks(root + "/usr/lib/theseus/theseusd")
		if got, err := os.ReadFile(file); string(got) != "first" || !strings.HasSuffix(file, "/usr/libexec/theseus/theseusd") {
			t.Errorf("the units would run %s, with %q: %v", file, got, err)
		}
	}
}
