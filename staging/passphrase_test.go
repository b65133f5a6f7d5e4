//go:build !race

package staging

import (
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/model"
)

// minisign's key derivation deliberately uses 1 GiB of memory. The race detector would multiply that and find
// nothing, hence the build tag.
func TestKeygen_Passphrase(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	path := filepath.Join(t.TempDir(), "release.key")
	if err := Keygen(path, toolSecret); err != nil {
		t.Fatal(err)
	}
	_, err := LoadKey(path, "")
	checkProblem(t, err, model.Refused, path, "--passphrase-file")
}
