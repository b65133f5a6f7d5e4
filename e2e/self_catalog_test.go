package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// newCatalog returns a signed catalog directory with 1.0.0 and 1.1.0.
func newCatalog(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for _, b := range []lab.Build{v100, v110} {
		check(t, lab.CopyFile(archive(t, b), filepath.Join(dir, "theseus-"+b.Version+".zip")))
	}
	must[string](t)(lab.Output(testContext(t), "", nil, cli(t), "catalog", "build", dir, "--key", key(t, "release")))
	return dir
}

// download returns the CLI arguments that download 1.1.0 to the given file.
func download(t *testing.T, where, to string) (args []string) {
	t.Helper()
	return []string{"catalog", "item", "download", "theseus", "to", to,
		"--catalog", where, "--trusted-key", key(t, "release") + ".pub"}
}

func TestCatalog_DirectoryOrURL(t *testing.T) {
	t.Parallel()
	dir := newCatalog(t)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer server.Close()
	for _, where := range []string{dir, server.URL} {
		to := filepath.Join(t.TempDir(), "upgrade.zip")
		out := must[string](t)(lab.Output(testContext(t), "", nil, cli(t), download(t, where, to)...))
		var item struct{ Version, SHA256 string }
		check(t, json.Unmarshal([]byte(out), &item))
		got := must[string](t)(lab.FileImage(to))
		if want := must[string](t)(lab.FileImage(archive(t, v110))); got != want || got != "sha256:"+item.SHA256 || item.Version != v110.Version {
			t.Errorf("%s: got %s, want %s; output: %s", where, got, want, out)
		}
		must[string](t)(lab.Output(testContext(t), "", nil, cli(t), "package", "verify", to, "--trusted-key", key(t, "release")+".pub"))
	}
}
