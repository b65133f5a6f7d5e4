package upgrade

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
)

// builtCatalog returns a catalog directory with one unsigned package, 1.1.0.
func builtCatalog(t *testing.T) (dir string) {
	t.Helper()
	dir, bin := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "theseusd"), []byte(release.StampText("theseusd", "1.1.0")), 0o600); err != nil {
		t.Fatal(err)
	}
	r := staging.Recipe{Version: "1.1.0", Bins: map[string]string{"linux/amd64": bin}}
	if err := staging.BuildFile(filepath.Join(dir, "theseus.zip"), r); err != nil {
		t.Fatal(err)
	}
	if _, err := catalog.Build(t.Context(), dir, staging.Trust{AllowUnsigned: true}, nil); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestOpen_CatalogReference(t *testing.T) {
	dir := builtCatalog(t)
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	env := map[string]string{"THESEUS_CATALOG": dir, "THESEUS_ALLOW_UNSIGNED": "true"}
	a := &cli.App{Stderr: new(bytes.Buffer), Env: func(name string) string { return env[name] }}
	c := &cobra.Command{}
	c.SetContext(t.Context())
	in, err := OpenFile(a, c, "catalog:theseus-1.1.0")
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	want, errWant := os.ReadFile(filepath.Join(dir, "theseus.zip"))
	got, errGot := io.ReadAll(in)
	if !bytes.Equal(got, want) || errors.Join(errWant, errGot) != nil {
		t.Errorf("got %d bytes, want %d, %v", len(got), len(want), errors.Join(errWant, errGot))
	}
	if err := os.WriteFile(filepath.Join(dir, "theseus.zip"), []byte("changed"), 0o600); err != nil {
		t.Fatal(err)
	}
	for reference, kind := range map[string]model.Kind{"catalog:theseus": model.Refused, "catalog:theseus-2.0.0": model.NotFound} {
		if _, err := OpenFile(a, c, reference); model.KindOf(err) != kind {
			t.Errorf("%s: %v", reference, err)
		}
	}
	delete(env, "THESEUS_CATALOG")
	if _, err = OpenFile(a, c, "catalog:theseus"); cli.ExitCode(err) != 2 {
		t.Errorf("without a catalog: %v", err)
	}
	if left, err := os.ReadDir(temp); len(left) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
