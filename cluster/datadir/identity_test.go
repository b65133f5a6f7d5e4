package datadir

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLoadIdentity_CreatedOnce(t *testing.T) {
	dir := t.TempDir()
	first, err := LoadIdentity(dir)
	must(t, err)
	second, err := LoadIdentity(dir)
	must(t, err)
	if diff := cmp.Diff(first, second); diff != "" || len(first.ID) != 36 || first.ID == first.Incarnation {
		t.Errorf("%+v, then %+v", first, second)
	}
	must(t, os.WriteFile(dir+"/"+identityFile, []byte(`{"id":"x","incarnation":"y","more":1}`), 0o644))
	if _, err := LoadIdentity(dir); err == nil {
		t.Error("an identity with an unknown field was read")
	}
}
