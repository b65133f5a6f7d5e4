package stage

import (
	"testing"
	"testing/synctest"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// attend calls Attend for a package that the member has accepted and is still receiving, or for no package if
// id is "".
func attend(t *testing.T, a *Attester, id string, of model.Archive) {
	t.Helper()
	var p ledger.Picture
	if a.Cluster = (leads{}); id != "" {
		p.Staging = &model.Staging{ID: id, Archive: of, Answers: map[string]model.Vote{a.Self.ID: {}}}
	}
	if acted, err := a.Attend(t.Context(), p); acted || err != nil {
		t.Fatalf("acted %t, %v", acted, err)
	}
	synctest.Wait()
}

func TestHasher_HashesDuringUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s, _ := newAttester(t)
		of := storePackage(t, s, attestBuildPackage(t))
		attend(t, a, "dropped", model.Archive{Digest: "none"})
		attend(t, a, "next", of)
		if digest, size := a.stopHasher().Digest(); digest != of.Digest || size != of.Size {
			t.Errorf("hashed %d bytes of %s, want %d of %s", size, digest, of.Size, of.Digest)
		}
		attend(t, a, "next", of)
		if found := a.attest(t.Context(), of); len(found) > 0 {
			t.Errorf("an intact copy was refused: %q", found)
		}
	})
}

func TestHasher_StopsWhenStagingEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _ := newAttester(t)
		attend(t, a, "dropped", model.Archive{Digest: "none"})
		done := a.hasher.done
		attend(t, a, "", model.Archive{})
		select {
		case <-done:
		default:
			t.Error("the hasher still looks for the package")
		}
	})
}
