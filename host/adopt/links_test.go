package adopt

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/host/disk"
)

func TestExchangeByRenames_FirstRenameFails(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tool")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	spare := file + ".spare"
	if err := exchangeByRenames(spare, file); err == nil {
		t.Error("a missing file was exchanged")
	}
	if !disk.Exists(file) || disk.Exists(spare) || disk.Exists(spare+"-0") {
		t.Error("the failed exchange has changed the directory")
	}
}
