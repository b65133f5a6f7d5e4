package turn

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

func TestOwnTest(t *testing.T) {
	root := t.TempDir()
	file := root + system.ConfigFile
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if got := ownTest(root); got != model.NeedNo {
		t.Errorf("without a file: got %s", got)
	}
	for text, want := range map[string]model.Need{
		"# healthy: exit": model.NeedNo,
		"healthy: exit":   model.NeedYes,
		"healthy: [":      model.NeedUnknown,
	} {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := ownTest(root); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestIsLogin(t *testing.T) {
	for step, want := range map[string]bool{"the login": true, "a login with a query": true, "the start of a login": false} {
		if got := (manifest.ClientCheck{Step: step}).IsLogin(); got != want {
			t.Errorf("%s: got %v", step, got)
		}
	}
}
