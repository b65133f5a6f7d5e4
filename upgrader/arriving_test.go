package upgrader

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/upgrader/stage"
)

// buildPackage returns a package of the given version with an incompressible binary.
func buildPackage(t *testing.T, version string, format archivefile.Format, key *staging.Key) []byte {
	t.Helper()
	dir := t.TempDir()
	filling := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(filling)
	if err := os.WriteFile(filepath.Join(dir, "theseusd"), append([]byte(release.StampText("theseusd", version)), filling...), 0o755); err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := staging.Build(&archive, staging.Recipe{Version: version, Bins: map[string]string{"linux/amd64": dir}, Format: format, Key: key}); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

var errRest = errors.New("read beyond the start of the package")

// A bad package is refused before its binaries arrive, which takes minutes on a slow link.
func TestStage_RefusesEarly(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if err := staging.Keygen(path, ""); err != nil {
		t.Fatal(err)
	}
	key, err := staging.LoadKey(path, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, format := range []archivefile.Format{archivefile.Zip, archivefile.TarGz} {
		for _, c := range []struct {
			version string
			key     *staging.Key
			want    string
		}{
			{"1.1.0", &key, "it is signed by key " + key.ID()},
			{"1.3.0", nil, "n1: "},
			{"1.1.0", nil, errRest.Error()}, // a signature may still come
		} {
			archive := buildPackage(t, c.version, format, c.key)
			sum := sha256.Sum256(archive)
			r := newReceiver(t)
			for _, digest := range []string{"", hex.EncodeToString(sum[:])} {
				body := io.MultiReader(bytes.NewReader(archive[:256<<10]), failing{})
				_, _, err := r.Stage(t.Context(), stage.Request{Body: body, By: "ann", Digest: digest, Total: int64(len(archive))})
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("%s of %s: %v, want %q", format, c.version, err, c.want)
				}
			}
			kept, err := r.Store.Uploads().Partials()
			if err != nil || (len(kept) > 0) != (c.want == errRest.Error()) {
				t.Errorf("%s of %s: %d uploads can be resumed, %v", format, c.version, len(kept), err)
			}
		}
	}
}

type failing struct{}

func (failing) Read([]byte) (int, error) { return 0, errRest }
