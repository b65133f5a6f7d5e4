package setup

import (
	"io/fs"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/theseusd/theseus"
	hostself "github.com/theseusd/theseus/host/self"
	"github.com/theseusd/theseus/model"
)

func TestCheckPinnable_SharedKeyFile(t *testing.T) {
	root := t.TempDir()
	c := &Config{path: root + "/config.yaml", keyFiles: []string{"RWQkey", root + "/key.pub"}}
	c.TrustedKeys = []string{"RWQkey"}
	if err := os.WriteFile(root+"/key.pub", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[fs.FileMode]model.Kind{0o644: "", 0o666: model.Refused} {
		if err := os.Chmod(root+"/key.pub", mode); err != nil {
			t.Fatal(err)
		}
		if err := c.checkPinnable(root); model.KindOf(err) != want {
			t.Errorf("with the mode %o: got %v, want %q", mode, err, want)
		}
	}
}

func TestUnitSources_Complete(t *testing.T) {
	sources := slices.Collect(maps.Values(hostself.UnitSources))
	fs.WalkDir(theseus.HostFiles, ".", func(path string, d fs.DirEntry, _ error) error { // an embedded file is readable
		if !d.IsDir() && path != "docs/config.yaml" && !slices.Contains(sources, path) {
			t.Errorf("a self-upgrade would not replace %s", path)
		}
		return nil
	})
}
