//go:build thorough

package e2e

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

// The two sources are in different directories, and the second is compiled without a cache.
// TestRelease_IdenticalInAnotherDirectory compares the files that this test leaves out.
func TestPublish_Reproducible(t *testing.T) {
	t.Parallel()
	var sums []string
	for _, cache := range []string{"", "GOCACHE=" + t.TempDir()} {
		dir := sourceCopy(t)
		_, err := lab.Output(t.Context(), dir, append(os.Environ(), cache), "make", "--no-print-directory", "release",
			"VERSION=1.9.0", "BIN=bin/1.9.0", "KEY="+key(t, "release"), "SOURCE_DATE_EPOCH=1", "ARCHES="+runtime.GOARCH, "SBOM=")
		check(t, err)
		sums = append(sums, string(must[[]byte](t)(os.ReadFile(filepath.Join(dir, "bin/1.9.0/release/SHA256SUMS")))))
	}
	if diff := cmp.Diff(sums[0], sums[1]); diff != "" {
		t.Errorf("the second build has different files: %s", diff)
	}
}
