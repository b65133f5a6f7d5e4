package instance

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/os/unit"
)

// systemd reads the rest of such a file, so skipping an optional one would lose variables that the service has.
func TestCompile_OptionalFileWithByteOrderMark(t *testing.T) {
	file := t.TempDir() + "/env"
	if err := os.WriteFile(file, []byte("\ufeffDB=other\nPORT=1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := compile(unit.Environment{Files: []unit.EnvironmentFile{{Pattern: file, Optional: true}}})
	if err == nil || !strings.Contains(err.Error(), file+", line 1: a byte-order mark") {
		t.Errorf("got %v", err)
	}
}
