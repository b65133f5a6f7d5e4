package system

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPeekConfig(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Dir(root+ConfigFile), 0o755); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{"package-manager: dnf\n": "dnf", "package-manager: dnf\nno-such-field: 1\n": ""} {
		if err := os.WriteFile(root+ConfigFile, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := PeekConfig(root).PackageManager; got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
