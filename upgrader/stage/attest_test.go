package stage

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

const attestPlatform = "linux/amd64"

// newAttester returns an Attester that already runs the package's image, with its store and data directory.
func newAttester(t *testing.T) (*Attester, *store.Store, string) {
	t.Helper()
	dataDir := t.TempDir()
	s, err := store.Open(dataDir, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	n := &node.Node{Self: model.Member{ID: "n1", Version: "1.1.5", Image: "sha256:new", Platform: attestPlatform}, Records: s, Loop: nodetest.NoLoop{}, Limits: archivefile.DefaultLimits(), Store: s}
	n.Cluster = nodetest.NoCluster{}
	keys := &Keys{Node: n, Own: staging.Trust{AllowUnsigned: true}}
	return &Attester{Node: n, Uploads: NewReceiver(&Admission{Node: n, Keys: keys}, nil)}, s, dataDir
}

// attestBuildPackage returns a package for the platform.
func attestBuildPackage(t *testing.T) []byte {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "theseusd"), []byte(release.StampText("theseusd", "1.1.5")), 0o755); err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := staging.Build(&archive, staging.Recipe{Version: "1.1.5", Bins: map[string]string{attestPlatform: dir}, Format: archivefile.TarGz}); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

// storePackage puts a package into a member's store.
func storePackage(t *testing.T, s *store.Store, archive []byte) model.Archive {
	t.Helper()
	a := nodetest.Keep(t, s, archive)
	a.Version = "1.1.5"
	a.Images = map[string]string{attestPlatform: "sha256:new"}
	return a
}

// The changed byte is not covered by the package's own checksums, so only the digest of the whole file
// reveals it.
func TestAttest_DigestMismatch(t *testing.T) {
	a, s, dataDir := newAttester(t)
	archive := attestBuildPackage(t)
	of := storePackage(t, s, archive)
	if found := a.attest(t.Context(), of); len(found) > 0 {
		t.Errorf("an intact copy was refused: %q", found)
	}

	other := bytes.Clone(archive)
	other[4]++ // the timestamp in the gzip header
	copied := storePackage(t, s, other).Digest
	found, err := filepath.Glob(filepath.Join(dataDir, "state", "*", "archives", copied+".db"))
	if err != nil || len(found) != 1 {
		t.Fatalf("found %q, %v", found, err)
	}
	of.Digest = strings.Repeat("ab", 32)
	if err := os.Rename(found[0], filepath.Join(filepath.Dir(found[0]), of.Digest+".db")); err != nil {
		t.Fatal(err)
	}
	if err := a.signed(t.Context(), bytes.NewReader(other), int64(len(other)), false); err != nil {
		t.Fatal(err)
	}
	for _, admitted := range []bool{false, true} {
		a.Uploads.hold(of.Digest, admitted)
		if found := strings.Join(a.attest(t.Context(), of), "\n"); !strings.Contains(found, "its copy of the archive is") {
			t.Errorf("the copy of another archive, admitted %v: %q", admitted, found)
		}
	}
}

func TestAttest_UsesThisMembersTrustedKeys(t *testing.T) {
	a, s, _ := newAttester(t)
	of := storePackage(t, s, attestBuildPackage(t))
	for i, unsigned := range []bool{false, true, false, true} {
		a.Uploads.Admission.Keys.Own.AllowUnsigned = unsigned
		a.Uploads.hold(of.Digest, i > 1)
		found := a.attest(t.Context(), of)
		if refused := strings.Contains(strings.Join(found, "\n"), "it is not signed"); refused == unsigned || unsigned && len(found) > 0 {
			t.Errorf("with unsigned packages allowed %v: %q", unsigned, found)
		}
	}
}

func TestAttest_VerifiesGoodCopyOnce(t *testing.T) {
	a, s, _ := newAttester(t)
	of, verifications := storePackage(t, s, attestBuildPackage(t)), 0
	a.Loop = nodetest.BusyLoop(func(time.Duration) { verifications++ })
	for i, step := range []struct {
		staging       string
		good          bool
		verifications int
	}{{"a", false, 1}, {"a", true, 2}, {"a", true, 2}, {"b", true, 3}} {
		a.Uploads.Admission.Keys.Own.AllowUnsigned = step.good
		found := a.attestOnce(t.Context(), &model.Staging{ID: step.staging, Archive: of})
		if (len(found) == 0) != step.good || verifications != step.verifications {
			t.Errorf("step %d: %q after %d verifications", i, found, verifications)
		}
	}
}
